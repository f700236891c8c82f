//! Subscriptions to the gossip of public groups.

use std::collections::BTreeMap;

use horahora_protocol::{group::GroupId, message};
use libp2p::{Swarm, gossipsub};

use crate::behaviour::{Behaviour, topic_score};

/// Maximum number of public groups with a gossip subscription. A new connection starts with one message that lists them
/// all, and the library ignores it if it has more. Changes in other groups are found when feeds are compared.
pub(crate) const MAX_TOPICS: usize = 100;

/// The subscribed groups by topic.
#[derive(Debug, Default)]
pub(super) struct Topics(BTreeMap<gossipsub::TopicHash, GroupId>);

impl Topics {
    pub(super) fn group(&self, topic: &gossipsub::TopicHash) -> Option<GroupId> {
        self.0.get(topic).copied()
    }

    /// Subscribes to exactly these groups, up to the limit.
    pub(super) fn subscribe(&mut self, swarm: &mut Swarm<Behaviour>, groups: &[GroupId]) {
        if let Some(more) = groups.len().checked_sub(MAX_TOPICS).filter(|more| *more > 0) {
            tracing::info!(
                "updates of some groups ({more}) arrive with a delay, because this node follows more than {MAX_TOPICS}"
            );
        }
        let wanted: BTreeMap<_, _> = groups
            .iter()
            .take(MAX_TOPICS)
            .map(|group| (gossipsub::IdentTopic::new(message::topic(group)), *group))
            .map(|(topic, group)| (topic.hash(), (topic, group)))
            .collect();
        let gossip = &mut swarm.behaviour_mut().gossip;
        for old in self.0.values() {
            let topic = gossipsub::IdentTopic::new(message::topic(old));
            if !wanted.contains_key(&topic.hash()) {
                gossip.unsubscribe(&topic);
            }
        }
        for (topic, _) in wanted.values() {
            if let Err(error) = gossip.subscribe(topic) {
                tracing::warn!("could not subscribe to the gossip of a group: {error}");
            }
            if let Err(error) = gossip.set_topic_params(topic.clone(), topic_score()) {
                tracing::warn!("could not set the scoring of a group's gossip: {error}");
            }
        }
        self.0 = wanted.into_iter().map(|(hash, (_, group))| (hash, group)).collect();
    }
}
