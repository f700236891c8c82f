//! Settings of sites, and the test of the real sites.
