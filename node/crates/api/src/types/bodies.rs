//! Request bodies of the API. The descriptions of types and fields are in `web/locales/api`.

#![expect(dead_code, reason = "request bodies are read field by field, so that an error can name the field")]

use std::collections::BTreeMap;

use horahora_http::services::comments::Place;
use utoipa::{
    PartialSchema, ToSchema,
    openapi::{OneOfBuilder, RefOr, Schema},
};

use crate::types::{
    approvals::Ruling,
    groups::{Admitted, Approve, Category, Role, Step, Talk},
    measures::{Against, MeasureAction},
    people::{May, Rank, SignUp, Uploaders},
    requests::{Priority, Stand},
    talk::{Kind, Vote},
};

#[derive(ToSchema)]
pub(crate) struct NewRequest {
    #[schema(example = "https://www.nicovideo.jp/watch/sm9")]
    pub(crate) url: String,
    pub(crate) group: Option<String>,
    pub(crate) options: Option<WantedOptions>,
}

#[derive(ToSchema)]
pub(crate) struct WantedOptions {
    pub(crate) follow: bool,
    pub(crate) newest: Option<u32>,
    pub(crate) since: Option<Since>,
    pub(crate) title: Option<String>,
    pub(crate) max_height: Option<u32>,
    pub(crate) max_bytes: Option<u64>,
    pub(crate) media: bool,
    pub(crate) comments: bool,
    pub(crate) priority: Priority,
}

/// A date or a time.
pub(crate) struct Since;

impl PartialSchema for Since {
    fn schema() -> RefOr<Schema> {
        either(String::schema(), u64::schema())
    }
}

impl ToSchema for Since {}

#[derive(ToSchema)]
pub(crate) struct RequestChange {
    pub(crate) stand: Option<Stand>,
    pub(crate) options: Option<WantedOptions>,
}

#[derive(ToSchema)]
pub(crate) struct Import {
    pub(crate) dir: String,
    pub(crate) group: Option<String>,
}

#[derive(ToSchema)]
pub(crate) struct Judgement {
    #[schema(required = false)]
    pub(crate) group: String,
    pub(crate) ruling: Ruling,
    #[schema(required = false)]
    pub(crate) videos: Vec<String>,
    #[schema(required = false)]
    pub(crate) creators: Vec<CreatorName>,
    #[schema(required = false)]
    pub(crate) tags: Vec<String>,
    #[schema(required = false)]
    pub(crate) reason: String,
    #[schema(required = false)]
    pub(crate) step: Step,
}

#[derive(ToSchema)]
pub(crate) struct NewMeasure {
    pub(crate) kind: Against,
    pub(crate) id: String,
    pub(crate) action: MeasureAction,
    #[schema(required = false)]
    pub(crate) reason: String,
    #[schema(required = false)]
    pub(crate) tell: bool,
}

#[derive(ToSchema)]
pub(crate) struct Corrected {
    #[schema(min_items = 1, max_items = 200)]
    pub(crate) videos: Vec<String>,
    #[schema(required = false, max_items = 32)]
    pub(crate) add: Vec<String>,
    #[schema(required = false, max_items = 32)]
    pub(crate) remove: Vec<String>,
}

#[derive(ToSchema)]
pub(crate) struct CreatorName {
    pub(crate) site: String,
    pub(crate) id: String,
}

#[derive(ToSchema)]
pub(crate) struct Cookies {
    pub(crate) cookies: String,
}

#[derive(ToSchema)]
pub(crate) struct Pause {
    #[schema(exclusive_minimum = 0.0, maximum = 8760.0)]
    pub(crate) hours: Option<f64>,
}

#[derive(ToSchema)]
pub(crate) struct Verified {
    pub(crate) video: Option<String>,
}

#[derive(ToSchema)]
pub(crate) struct Hide {
    #[schema(min_length = 1)]
    pub(crate) reason: String,
}

#[derive(ToSchema)]
pub(crate) struct Deletion {
    pub(crate) reason: String,
    #[schema(required = false)]
    pub(crate) last: bool,
    #[schema(required = false)]
    pub(crate) versions: Vec<String>,
    #[schema(required = false)]
    pub(crate) wanted: bool,
}

#[derive(ToSchema)]
pub(crate) struct NewReport {
    pub(crate) kind: Kind,
    #[schema(required = false)]
    pub(crate) text: String,
    pub(crate) comment: Option<String>,
}

#[derive(ToSchema)]
pub(crate) struct Answered {
    #[schema(min_length = 1)]
    pub(crate) text: String,
}

#[derive(ToSchema)]
pub(crate) struct NewComment {
    #[schema(min_length = 1)]
    pub(crate) text: String,
    pub(crate) reply_to: Option<String>,
}

#[derive(ToSchema)]
pub(crate) struct NewDanmaku {
    pub(crate) at_ms: u64,
    #[schema(min_length = 1)]
    pub(crate) text: String,
    #[schema(maximum = 4_294_967_295_u64)]
    pub(crate) colour: Option<u32>,
    pub(crate) place: Option<Place>,
}

#[derive(ToSchema)]
pub(crate) struct NewVote {
    pub(crate) vote: Vote,
}

#[derive(ToSchema)]
pub(crate) struct Reason {
    #[schema(required = false)]
    pub(crate) reason: String,
}

#[derive(ToSchema)]
pub(crate) struct UploadWords {
    #[schema(min_length = 1)]
    pub(crate) title: String,
    #[schema(required = false)]
    pub(crate) description: String,
    #[schema(required = false)]
    pub(crate) tags: Vec<String>,
    #[schema(required = false)]
    pub(crate) group: String,
}

#[derive(ToSchema)]
pub(crate) struct UploadVerdict {
    pub(crate) approved: bool,
    #[schema(required = false)]
    pub(crate) reason: String,
}

#[derive(ToSchema)]
pub(crate) struct NewList {
    #[schema(min_length = 1)]
    pub(crate) name: Option<String>,
    pub(crate) about: Option<String>,
    pub(crate) public: Option<bool>,
    pub(crate) videos: Option<Vec<String>>,
}

#[derive(ToSchema)]
pub(crate) struct Credentials {
    pub(crate) name: String,
    pub(crate) password: String,
}

#[derive(ToSchema)]
pub(crate) struct NewPerson {
    #[schema(min_length = 2, max_length = 32)]
    pub(crate) name: String,
    #[schema(min_length = 8, max_length = 256)]
    pub(crate) password: String,
    #[schema(required = false)]
    pub(crate) code: String,
    #[schema(required = false, value_type = Object)]
    pub(crate) account: Option<String>,
}

#[derive(ToSchema)]
pub(crate) struct Passwords {
    pub(crate) old: String,
    pub(crate) new: String,
}

#[derive(ToSchema)]
pub(crate) struct Password {
    pub(crate) password: String,
}

#[derive(ToSchema)]
pub(crate) struct Search {
    #[schema(min_length = 1, example = "q=piano&site=niconico")]
    pub(crate) search: String,
}

#[derive(ToSchema)]
pub(crate) struct Rest {
    pub(crate) paused: bool,
}

#[derive(ToSchema)]
pub(crate) struct NewToken {
    #[schema(min_length = 1)]
    pub(crate) name: String,
    pub(crate) may: May,
    #[schema(minimum = 1, maximum = 3650)]
    pub(crate) days: Option<u64>,
}

#[derive(ToSchema)]
pub(crate) struct PersonChange {
    pub(crate) rank: Option<Rank>,
    pub(crate) locked: Option<Lock>,
    pub(crate) password: Option<String>,
}

/// A reason, or `false`.
pub(crate) struct Lock;

impl PartialSchema for Lock {
    fn schema() -> RefOr<Schema> {
        either(String::schema(), bool::schema())
    }
}

impl ToSchema for Lock {}

#[derive(ToSchema)]
pub(crate) struct NewInvitation {
    pub(crate) rank: Option<Rank>,
    #[schema(minimum = 1, maximum = 1000)]
    pub(crate) uses: Option<u32>,
    #[schema(minimum = 1, maximum = 365)]
    pub(crate) days: Option<u64>,
}

#[derive(ToSchema)]
pub(crate) struct NewHouse {
    pub(crate) sign_up: Option<SignUp>,
    pub(crate) visitors: Option<bool>,
    pub(crate) uploads: Option<Uploaders>,
}

#[derive(ToSchema)]
pub(crate) struct NewPage {
    pub(crate) text: String,
}

#[derive(ToSchema)]
pub(crate) struct NewSettings(BTreeMap<String, Option<String>>);

#[derive(ToSchema)]
pub(crate) struct NewNode {
    #[schema(example = "/ip4/192.0.2.7/tcp/4150/p2p/12D3KooWKRyzVWW6ChFjQjK4miCty85Niy48tpPV95XdKu1BcvMA")]
    pub(crate) address: String,
}

#[derive(ToSchema)]
pub(crate) struct NewGroup {
    #[schema(min_length = 1)]
    pub(crate) name: String,
    #[schema(required = false)]
    pub(crate) private: bool,
    #[schema(required = false, maximum = 4294967295_u32)]
    pub(crate) copies: u32,
}

#[derive(ToSchema)]
pub(crate) struct Ticket {
    pub(crate) ticket: String,
}

#[derive(ToSchema)]
pub(crate) struct NewRole {
    pub(crate) role: Role,
}

#[derive(ToSchema)]
pub(crate) struct NewTicket {
    #[schema(required = false)]
    pub(crate) role: Admitted,
    #[schema(minimum = 1)]
    pub(crate) expires_s: Option<u64>,
    #[schema(minimum = 1, required = false)]
    pub(crate) uses: u32,
}

#[derive(ToSchema)]
pub(crate) struct NewRules {
    pub(crate) approve: Option<Approve>,
    pub(crate) categories: Option<Vec<Category>>,
    pub(crate) show: Option<Approve>,
    #[schema(minimum = 1)]
    pub(crate) needed: Option<u32>,
    pub(crate) copies: Option<u32>,
    pub(crate) exceptions: Option<Vec<String>>,
    pub(crate) off: Option<Vec<Talk>>,
}

fn either(one: RefOr<Schema>, other: RefOr<Schema>) -> RefOr<Schema> {
    Schema::OneOf(OneOfBuilder::new().item(one).item(other).build()).into()
}
