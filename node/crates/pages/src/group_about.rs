//! The form for the description and the contact of a public group.

use axum::{Form, extract::Path};
use horahora_web::{GroupAboutPage, tr};
use horahora_web_services::{
    Service,
    services::{
        group_about::{GroupAbout, GroupAbouts, NewGroupAbout},
        memberships::Memberships,
        public_archives::PublicArchives,
    },
    state::frame::{Frames, page_frame},
};

use crate::{PageResult, extract::Visit, redirect, show};

horahora_web_services::services! {
    /// Fills the form, and saves its texts.
    pub(crate) struct AboutForm {
        memberships: Service<Memberships>,
        public_archives: Service<PublicArchives>,
        abouts: GroupAbouts,
        frames: Frames,
    }
}

/// `GET /groups/{group}/about`
pub(crate) async fn page(
    services: AboutForm,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,
) -> PageResult {
    let view = services.memberships.group(&group)?;
    let GroupAbout { description, contact } = services.abouts.get(&view)?;
    let shown = services.public_archives.of_group(&view.id)?;
    show(horahora_web::group_about(&GroupAboutPage {
        frame: page_frame(&services.frames, &headers),
        id: view.id.to_string(),
        name: view.name.clone(),
        source: shown.filter(|archive| archive.group != view.id).map(|archive| archive.name),
        description,
        contact,
        error: (!view.group.public).then(|| tr("group-about-refused").to_string()),
    }))
}

/// `POST /groups/{group}/about`
pub(crate) async fn change(
    services: AboutForm,
    Visit { caller, .. }: Visit,
    Path(group): Path<String>,
    Form(new): Form<NewGroupAbout>,
) -> PageResult {
    let view = services.memberships.group(&group)?;
    services.abouts.set(&caller, &view, new).await?;
    redirect(&format!("/groups/{}/progress", view.id))
}
