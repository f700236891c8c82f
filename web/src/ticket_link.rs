//! The page that explains the link of a ticket.

use askama::Template;

use crate::Frame;

#[derive(Debug, Clone, Default)]
pub struct TicketLinkPage {
    pub frame: Frame,
}

#[derive(Template)]
#[template(path = "ticket_link.html")]
struct Full<'a> {
    page: &'a TicketLinkPage,
    here: &'static str,
}

pub fn ticket_link(page: &TicketLinkPage) -> String {
    crate::render(&Full { page, here: "friends" })
}
