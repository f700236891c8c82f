//! The pages About, Terms and Privacy, which admins can edit.

use axum::{
    Form,
    extract::{Path, Query},
};
use horahora_accounts::Accounts;
use horahora_web::{HousePage, Text as PageText, house_page, tr};
use horahora_web_services::{
    Service,
    services::settings::{self, Settings, known_page},
    state::frame::{Frames, page_frame},
};
use serde::Deserialize;

use crate::{PageResult, extract::Visit, redirect_audited, show};

#[derive(Debug, Default, Deserialize)]
pub(crate) struct AboutQuery {
    edit: Option<String>,
}

fn title(name: &str) -> PageText {
    tr(match name {
        "about" => "frame-about-link",
        "terms" => "frame-terms",
        _ => "frame-privacy",
    })
}

/// `GET /pages/{page}?edit`
pub(crate) async fn page(
    accounts: Service<Accounts>,
    settings: Service<Settings>,
    frames: Frames,
    Visit { headers, .. }: Visit,
    Path(name): Path<String>,
    Query(view): Query<AboutQuery>,
) -> PageResult {
    let (name, _) = known_page(&name)?;
    let frame = page_frame(&frames, &headers);
    let page = HousePage {
        name: name.to_owned(),
        title: title(name).into(),
        text: accounts.about_pages.get(name)?.unwrap_or_else(|| settings.default_page(name)),
        edits: view.edit.is_some() && frame.logged_in,
        frame,
    };
    show(house_page(&page))
}

/// `POST /pages/{page}`
pub(crate) async fn change(
    settings: Service<Settings>,
    Path(name): Path<String>,
    Form(form): Form<settings::PageText>,
) -> PageResult {
    let (name, _) = known_page(&name)?;
    redirect_audited(settings.set_page(name, &form.text).await?, &format!("/pages/{name}"))
}
