//! Steps in which members are switched off and return: nights, weekends and holidays.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use fastrand::Rng;

use super::{
    Life,
    api::{self, DEADLINE},
};
use crate::cluster::Node;

const HOLIDAY_DAYS: u32 = 14;

impl Life {
    /// One member is off while the others run. They must neither warn nor replace its copies.
    pub(super) async fn switch_off(&mut self, hours: u32, chance: &mut Rng) -> Result<String> {
        let number = self.world.any_member(chance);
        let mut before = Vec::new();
        for other in self.world.members().filter(|other| *other != number) {
            before.push((other, settled_videos(self.world.node(other)).await?));
        }
        self.world.peer_mut(number)?.node.stop().await?;
        self.await_offline(&self.world.nodes[&number].id).await?;
        self.world.run_for(hours).await?;
        for (other, videos) in before {
            self.check_settled(other, &videos).await?;
        }
        self.world.peer_mut(number)?.node.restart().await?;
        self.await_connections().await?;
        Ok(format!("node {number}, {hours} hours"))
    }

    /// One member returns after two weeks, while all others are off.
    pub(super) async fn take_holiday(&mut self, chance: &mut Rng) -> Result<String> {
        let (number, members) = (self.world.any_member(chance), self.world.members().collect::<Vec<_>>());
        let videos = settled_videos(self.world.node(number)).await?;
        for member in &members {
            self.world.peer_mut(*member)?.node.stop().await?;
        }
        self.world.pass_days(HOLIDAY_DAYS)?;
        self.world.peer_mut(number)?.node.restart().await?;
        self.world.run_for(2).await?;
        self.check_settled(number, &videos).await?;
        for other in members.into_iter().filter(|other| *other != number) {
            self.world.peer_mut(other)?.node.restart().await?;
        }
        self.await_connections().await?;
        Ok(format!("node {number}"))
    }

    async fn check_settled(&self, number: usize, before: &BTreeSet<String>) -> Result<()> {
        let changed = before - &settled_videos(self.world.node(number)).await?;
        ensure!(changed.is_empty(), "node {number} no longer shows {changed:?}");
        Ok(())
    }

    async fn await_connections(&self) -> Result<()> {
        let (path, members) = (self.group_path("members"), self.world.members().count());
        for node in self.world.members().map(|number| self.world.node(number)) {
            let is_connected = async || {
                let all = node.get_as_admin(&path).await?;
                Ok(api::array(&all).filter(|one| one["connected"] == true || one["here"] == true).count()
                    == members)
            };
            node.until_within(DEADLINE, "all members are connected again", is_connected).await?;
        }
        Ok(())
    }
}

/// Statements about the safe videos that an absence must not change.
async fn settled_videos(node: &Node) -> Result<BTreeSet<String>> {
    let mut settled = BTreeSet::new();
    for video in api::videos(node, "&safety=safe").await? {
        let id = api::text(&video["id"]);
        let details = node.get_as_admin(&api::video_path(id)).await?;
        settled.insert(format!("{id} is safe"));
        if api::text(&details["why"]).contains("enough copies (") {
            settled.insert(format!("{id} needs no new copy"));
        }
    }
    Ok(settled)
}
