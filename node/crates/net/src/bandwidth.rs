//! Quiet hours and other pauses. While paused, the node starts no downloads, encoding or copies, so that bandwidth and
//! computer are free for other uses. Pages and players are served as usual. Other nodes get data slowly unless a user
//! is waiting for it.

use std::{sync::Arc, time::Duration};

use horahora_protocol::Timestamp;
use horahora_storage::{
    data_usage::DataUsage,
    db::{Store, StoreError, Table},
};
use horahora_system::{boxed, clock, settings::LiveSettings};
use serde::{Deserialize, Serialize};
use tokio::{sync::watch, time::timeout};

/// Last manual pause or resumption, under [`OVERRIDE_KEY`].
pub const OVERRIDE: Table<Override> = Table::named("meta");

/// Key of the only row of [`OVERRIDE`].
pub const OVERRIDE_KEY: &[u8] = b"rest";

/// Maximum time between checks of the system clock, which may be changed.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// Manual pause or resumption. It takes precedence over the daily quiet hours.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Override {
    /// Whether the node is paused.
    pub rests: bool,
    /// End of the override. `None` means until it is changed.
    pub until: Option<Timestamp>,
    /// Reasons for pausing that are ignored while the node was resumed manually.
    #[serde(default)]
    pub over: Vec<Why>,
}

/// Handle to the pauses of the node. Cheap to clone.
#[derive(Debug, Clone)]
pub struct QuietHours {
    store: Store,
    settings: LiveSettings,
    meter: DataUsage,
    manual: Arc<watch::Sender<Option<Override>>>,
}

/// Pause in effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct QuietPeriod {
    /// End of the pause. `None` if it must be ended manually.
    pub until: Option<Timestamp>,
    /// Reason for the pause.
    pub why: Why,
}

/// Reason for a pause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Why {
    /// A user paused the node.
    Said,
    /// The quiet hours are set for this time.
    Hours,
    /// The monthly data limit is reached.
    Month,
}

impl QuietHours {
    /// Creates the pauses from the settings, the data usage and the stored override.
    pub fn open(store: Store, settings: LiveSettings, meter: DataUsage) -> Result<Self, StoreError> {
        let manual = store.get(&OVERRIDE, OVERRIDE_KEY)?;
        Ok(Self { store, settings, meter, manual: Arc::new(watch::Sender::new(manual)) })
    }

    /// Counter of the data used.
    #[must_use]
    pub fn meter(&self) -> &DataUsage {
        &self.meter
    }

    /// Data used this month and the monthly limit in bytes. `None` if there is no limit.
    #[must_use]
    pub fn month(&self) -> Option<(u64, u64)> {
        Some((self.meter.used(clock::now()).0, self.settings.now().month?))
    }

    /// The current pause, if any.
    #[must_use]
    pub fn now(&self) -> Option<QuietPeriod> {
        self.at(clock::now())
    }

    fn current_override(&self, now: Timestamp) -> Option<Override> {
        self.manual.borrow().clone().filter(|manual| manual.until.is_none_or(|until| until > now))
    }

    fn at(&self, now: Timestamp) -> Option<QuietPeriod> {
        match self.current_override(now).filter(|manual| manual.rests) {
            Some(manual) => Some(QuietPeriod { until: manual.until, why: Why::Said }),
            None => self.automatic(now).next(),
        }
    }

    /// Whether the monthly data limit is reached and was not overridden. The node then transfers only data that a user
    /// is waiting for.
    #[must_use]
    pub fn is_spent(&self) -> bool {
        self.automatic(clock::now()).any(|resting| resting.why == Why::Month)
    }

    /// Automatic pauses, without those that a user has overridden.
    fn automatic(&self, now: Timestamp) -> impl Iterator<Item = QuietPeriod> + use<> {
        let over = self.current_override(now).map(|manual| manual.over).unwrap_or_default();
        self.set(now).into_iter().flatten().filter(move |resting| !over.contains(&resting.why))
    }

    /// Automatic pauses according to the settings.
    fn set(&self, now: Timestamp) -> [Option<QuietPeriod>; 2] {
        let tuning = self.settings.now();
        let month = tuning.month.and_then(|max| {
            let (used, ends) = self.meter.used(now);
            (used >= max).then_some(QuietPeriod { until: Some(ends), why: Why::Month })
        });
        let ends = tuning.quiet_hours.and_then(|hours| hours.ends_in_ms(clock::local(now).ms));
        [month, ends.map(|ms| QuietPeriod { until: Some(now.plus_ms(ms)), why: Why::Hours })]
    }

    /// Pauses the node for a time, or until it is resumed.
    pub fn begin(&self, for_ms: Option<u64>) -> Result<(), StoreError> {
        let until = for_ms.map(|ms| clock::now().plus_ms(ms));
        self.say(Some(Override { rests: true, until, over: Vec::new() }))
    }

    /// Resumes the node. Overrides quiet hours until they end, and a reached data limit for one day.
    pub fn end(&self) -> Result<(), StoreError> {
        let now = clock::now();
        let over: Vec<_> = self.set(now).into_iter().flatten().collect();
        let ends = over.iter().filter_map(|resting| resting.until).min();
        let until = ends.map(|ends| ends.min(now.plus_ms(clock::DAY_MS)));
        let over = over.into_iter().map(|resting| resting.why).collect();
        self.say(until.map(|until| Override { rests: false, until: Some(until), over }))
    }

    fn say(&self, manual: Option<Override>) -> Result<(), StoreError> {
        match &manual {
            Some(manual) => self.store.put(&OVERRIDE, OVERRIDE_KEY, manual)?,
            None => self.store.remove(&OVERRIDE, OVERRIDE_KEY)?,
        }
        self.manual.send_replace(manual);
        Ok(())
    }

    /// Waits until the node is no longer paused.
    #[boxed]
    pub async fn over(&self) {
        let (mut manual, mut settings) = (self.manual.subscribe(), self.settings.changes());
        while let Some(resting) = self.now() {
            let news = async {
                tokio::select! { _ = manual.changed() => {}, _ = settings.changed() => {} }
            };
            let _ = timeout(resting.wait(clock::now()), news).await;
        }
    }
}

impl QuietPeriod {
    /// Time to wait before the next check.
    #[must_use]
    pub fn wait(&self, now: Timestamp) -> Duration {
        self.until.map_or(CHECK_INTERVAL, |until| {
            CHECK_INTERVAL.min(Duration::from_millis(until.ms_since(now).max(1)))
        })
    }

    /// Earliest time at which new work may start.
    #[must_use]
    pub fn opens(&self, now: Timestamp) -> Timestamp {
        self.until.unwrap_or_else(|| now.plus_ms(clock::DAY_MS))
    }
}

impl std::fmt::Display for QuietPeriod {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let why = match self.why {
            Why::Said => "a user paused it",
            Why::Hours => "quiet hours (quiet_hours)",
            Why::Month => {
                return write!(
                    f,
                    "This node is paused until next month: the monthly data limit (month_gb) is reached."
                );
            }
        };
        match self.until.map(|until| clock::local(until).ms / 60_000) {
            Some(minute) => {
                write!(f, "This node is paused until {:02}:{:02}: {why}.", minute / 60, minute % 60)
            }
            None => write!(f, "This node is paused until a user resumes it."),
        }
    }
}

#[cfg(test)]
mod tests {
    use horahora_system::settings::{Hours, SettingValues};

    use super::*;

    #[test]
    fn manual_pauses_take_precedence_over_quiet_hours() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let now = clock::now();
        let minute = clock::local(now).ms / 60_000;
        // From one hour ago to one hour from now.
        let time = |minute: u64| format!("{:02}:{:02}", minute / 60 % 24, minute % 60);
        let hours = Hours::try_from(format!("{}-{}", time(minute + 23 * 60), time(minute + 60))).unwrap();
        let (settings, meter) = (LiveSettings::default(), DataUsage::open(store.clone()).unwrap());
        let open = || QuietHours::open(store.clone(), settings.clone(), meter.clone()).unwrap();
        let quiet_hours = open();
        assert_eq!(quiet_hours.now(), None);
        settings.set(SettingValues { quiet_hours: Some(hours), ..SettingValues::default() });
        let resting = quiet_hours.now().unwrap();
        assert!(resting.why == Why::Hours && resting.until.unwrap().ms_since(now) <= 3_600_000, "{resting}");
        quiet_hours.end().unwrap();
        assert_eq!(quiet_hours.now(), None);
        let later = now.plus_ms(clock::DAY_MS);
        assert!(quiet_hours.at(later).is_some(), "the quiet hours apply again tomorrow");
        quiet_hours.begin(Some(60_000)).unwrap();
        assert_eq!(quiet_hours.now().unwrap().why, Why::Said);
        quiet_hours.begin(None).unwrap();
        assert_eq!(quiet_hours.now(), Some(QuietPeriod { until: None, why: Why::Said }));
        settings.set(SettingValues { month: Some(1_000), ..SettingValues::default() });
        let same = open();
        assert!(same.now().is_some(), "the pause is kept after a restart");
        same.end().unwrap();
        assert_eq!(same.now(), None);
        meter.count(1_000);
        assert_eq!(same.now().unwrap().why, Why::Month);
        same.begin(None).unwrap();
        assert!(same.is_spent(), "a manual pause does not override the limit");
        same.end().unwrap();
        assert!(same.now().is_none() && !same.is_spent(), "the limit is overridden for a day");
        assert_eq!(same.month(), Some((1_000, 1_000)));
    }
}
