//! Operations for other nodes and groups. Their descriptions are in `web/locales/api`.

use horahora_http::services::{memberships::TicketPreview, publishing::NewAudience};

use crate::{
    openapi::operation::{Op, delete, get, number, post, switch},
    types::{
        Nothing, asked,
        groups::{
            AddedNode, Audit, Brought, GroupState, Joined, MadeGroup, MadeTicket, Member, Nodes, Outlook,
            Policy, Rules, Waits,
        },
        safety::{ArchiveSafety, Audience, HandoverProgress, PublicContent, Withdrawal, Withdrawn},
    },
};

/// Other nodes and groups.
pub(super) fn groups() -> Vec<Op> {
    let mut all = vec![
        get("/api/v1/nodes").gives::<Nodes>(200),
        post("/api/v1/nodes")
            .looks_into::<asked::NewNode>()
            .gives::<AddedNode>(202)
            .fails(400, "bad-address"),
        delete("/api/v1/nodes/{node}").takes_nothing().gives::<Nothing>(200).fails(404, "unknown-node"),
        post("/api/v1/nodes/{node}/audit")
            .takes_nothing()
            .gives::<Audit>(200)
            .fails(404, "unknown-node")
            .fails(409, "nothing-to-prove"),
        get("/api/v1/groups").gives_list::<GroupState>(),
        post("/api/v1/groups")
            .looks_into::<asked::NewGroup>()
            .gives::<MadeGroup>(201)
            .fails(400, "bad-name, bad-rules, too-many-groups"),
        post("/api/v1/groups/join")
            .looks_into::<asked::Ticket>()
            .gives::<Joined>(200)
            .gives::<Waits>(202)
            .fails(400, "bad-ticket, too-many-groups")
            .fails(409, "ticket-expired, ticket-refused"),
        post("/api/v1/groups/preview")
            .looks_into::<asked::Ticket>()
            .gives::<TicketPreview>(200)
            .fails(400, "bad-ticket")
            .fails(409, "ticket-expired"),
        delete("/api/v1/groups/{group}")
            .takes_nothing()
            .gives::<Nothing>(200)
            .fails(404, "unknown-group")
            .fails(409, "still-a-member"),
    ];
    all.extend(one_group());
    all.extend(safety_and_sharing());
    all
}

/// Members, tickets and rules of one group.
fn one_group() -> Vec<Op> {
    vec![
        get("/api/v1/groups/{group}/members").gives_list::<Member>().fails(404, "unknown-group"),
        post("/api/v1/groups/{group}/members/{node}")
            .looks_into::<asked::NewRole>()
            .gives::<Nothing>(200)
            .fails(400, "bad-role, bad-node-id")
            .fails(403, "not-allowed")
            .fails(404, "unknown-group"),
        delete("/api/v1/groups/{group}/members/{node}")
            .takes_nothing()
            .query("force", switch())
            .query("wait_s", number(0, Some(3600)))
            .gives::<HandoverProgress>(202)
            .fails(409, "handover-failed")
            .gives::<Nothing>(200)
            .fails(400, "bad-node-id")
            .fails(403, "not-allowed")
            .fails(404, "unknown-group"),
        post("/api/v1/groups/{group}/invites")
            .looks_into::<asked::NewTicket>()
            .gives::<MadeTicket>(201)
            .fails(400, "bad-invitation")
            .fails(403, "not-allowed")
            .fails(404, "unknown-group"),
        post("/api/v1/groups/{group}/bring")
            .takes_nothing()
            .query("keep_public", switch())
            .gives::<Brought>(202)
            .fails(403, "not-allowed")
            .fails(404, "unknown-group"),
        post("/api/v1/groups/{group}/leave")
            .takes_nothing()
            .query("force", switch())
            .query("wait_s", number(0, Some(3600)))
            .gives::<HandoverProgress>(202)
            .fails(409, "handover-failed")
            .gives::<Nothing>(200)
            .fails(403, "not-allowed")
            .fails(404, "unknown-group"),
        get("/api/v1/groups/{group}/policy").gives::<Policy>(200).fails(404, "unknown-group"),
        post("/api/v1/groups/{group}/policy")
            .looks_into::<Policy>()
            .gives::<Policy>(200)
            .fails(400, "bad-policy")
            .fails(403, "not-allowed")
            .fails(404, "unknown-group"),
        get("/api/v1/groups/{group}/outlook")
            .asks("copies", number(0, None))
            .gives::<Outlook>(200)
            .fails(400, "bad-request")
            .fails(403, "not-a-member")
            .fails(404, "unknown-group"),
        get("/api/v1/groups/{group}/rules").gives::<Rules>(200).fails(404, "unknown-group"),
        post("/api/v1/groups/{group}/rules")
            .looks_into::<asked::NewRules>()
            .gives::<Rules>(200)
            .fails(400, "bad-rules")
            .fails(403, "not-allowed")
            .fails(404, "unknown-group"),
    ]
}

fn safety_and_sharing() -> Vec<Op> {
    const HANDOVER: &str = "/api/v1/groups/{group}/members/{node}/handover";
    vec![
        get(HANDOVER).gives::<HandoverProgress>(200).fails(400, "bad-node-id").fails(404, "unknown-group"),
        delete(HANDOVER)
            .takes_nothing()
            .gives::<Nothing>(200)
            .fails(400, "bad-node-id")
            .fails(404, "unknown-group"),
        get("/api/v1/safety").gives::<ArchiveSafety>(200),
        get("/api/v1/sharing").gives::<PublicContent>(200),
        post("/api/v1/sharing/withdraw").takes::<Withdrawal>().gives::<Withdrawn>(200),
        post("/api/v1/videos/{video}/visibility")
            .takes::<NewAudience>()
            .gives::<Audience>(200)
            .fails(403, "not-a-member")
            .fails(404, "unknown-video, unknown-group")
            .fails(409, "not-captured-here")
            .fails(451, "taken-down"),
    ]
}
