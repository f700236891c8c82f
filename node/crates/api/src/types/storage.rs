//! Bodies for the storage of videos. The descriptions of types and fields are in `web/locales/api`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct StorageStatus {
    pub folder: Option<String>,
    pub bytes: u64,
    pub in_place_bytes: u64,
    pub in_place_folders: Vec<String>,
    pub unconverted: usize,
    pub converting: usize,
    pub problem: Option<String>,
    pub encodes_in_advance: bool,
    pub lower_resolution_bytes: u64,
    pub unmounted: Vec<String>,
    pub too_slow: Vec<String>,
    pub unchecked: usize,
    pub repairing: usize,
    pub check_problem: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct StorageChange {
    pub action: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ImportSpace {
    pub bytes: u64,
    pub needed_bytes: u64,
    pub encoded_bytes: u64,
    pub temporary_bytes: u64,
    pub free_bytes: Option<u64>,
}
