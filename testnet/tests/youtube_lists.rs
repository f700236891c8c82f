//! Lists and failures on YouTube.
