//! Limits for large inputs.
