//! The page that the link of a ticket opens.

use horahora_web::TicketLinkPage;
use horahora_web_services::state::frame::{Frames, page_frame};

use crate::{PageResult, extract::Visit, show};

/// `GET /groups/ticket`. The ticket is in the fragment of the link, which browsers send neither to servers nor as a referrer.
pub(crate) async fn open(frames: Frames, Visit { headers, .. }: Visit) -> PageResult {
    show(horahora_web::ticket_link(&TicketLinkPage { frame: page_frame(&frames, &headers) }))
}
