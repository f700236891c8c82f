//! Reply codes and the switch for the mainline DHT.

#[derive(Debug, Clone, Default)]
pub struct RepliesView {
    /// The group's name and the reply code of each waiting ticket.
    pub joins: Vec<(String, String)>,
    pub attempts: Vec<AttemptView>,
    /// Whether no other member is connected.
    pub is_isolated: bool,
    pub uses_dht: bool,
    /// Whether the command line or the environment switched the DHT on.
    pub is_dht_fixed: bool,
    pub is_dht_unreachable: bool,
    /// This node's code for other members, if the user requested it.
    pub own_code: Option<String>,
}

/// An attempt to connect to another node.
#[derive(Debug, Clone, Default)]
pub struct AttemptView {
    pub name: String,
    pub since: String,
    pub class: &'static str,
    pub icon: &'static str,
    pub text: String,
}
