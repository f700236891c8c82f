//! The set-up page of a new node: account, audience, home network and disk space.

use askama::Template;

use crate::Frame;

#[derive(Debug, Clone, Default)]
pub struct SetupPage {
    /// Whether the setting `publish` cannot be changed here.
    pub publish_fixed: bool,
    pub frame: Frame,
    /// The input, or the default values.
    pub form: SetupForm,
    /// `7.3 TB, of which 6.6 TB are free`. Empty if the size is not known.
    pub disk: String,
    /// Names of the groups that the node is already in.
    pub groups: String,
    /// Whether the node has no data, so that a backup may replace it.
    pub may_restore: bool,
    /// Whether the command line or the environment sets the storage limit.
    pub total_fixed: bool,
    pub open_network_fixed: bool,
    /// Whether the page offers to open the node to the home network.
    pub offers_home_network: bool,
    pub error: Option<String>,
    /// Name of the field with the error, or empty if it belongs to no field.
    pub wrong: String,
}

#[derive(Debug, Clone, Default)]
pub struct SetupForm {
    /// Whether everybody may see the videos that are public on their site.
    pub publish: bool,
    pub open_network: bool,
    pub home_network: bool,
    pub person: String,
    /// Storage limit for everything in the data folder, in GB. Empty if there is none.
    pub total: String,
}

#[derive(Template)]
#[template(path = "setup.html")]
struct Full<'a> {
    page: &'a SetupPage,
    here: &'static str,
}

pub fn setup(page: &SetupPage) -> String {
    crate::render(&Full { page, here: "" })
}
