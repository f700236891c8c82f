//! The texts for a video that fewer people see on this node than its audience includes.

use horahora_user_actions::services::visibility::{AdultEffect, Restriction};
use horahora_web::{AudienceView, tr};

/// Corrects the audience line of a video.
pub(crate) fn narrow(view: AudienceView, restriction: Option<Restriction>) -> AudienceView {
    let Some(restriction) = restriction else { return view };
    let accounts = if view.is_public { tr("restriction-accounts").into() } else { view.short.clone() };
    let (short, here) = match restriction {
        Restriction::TakenDown => (tr("restriction-nobody").into(), tr("restriction-nobody-long")),
        Restriction::Hidden | Restriction::Unapproved => {
            (tr("restriction-moderators").into(), tr("restriction-moderators-long"))
        }
        Restriction::Adult => {
            (tr("restriction-adults").with("audience", accounts).into(), tr("restriction-adults-long"))
        }
        Restriction::Unrated => (accounts, tr("restriction-unrated-long")),
    };
    let otherwise = if view.is_public { tr("restriction-elsewhere").into() } else { view.sentence };
    AudienceView { is_restricted: true, short, sentence: format!("{here} {otherwise}"), ..view }
}

/// The badge of a card. Most videos are unrated only until their download ends, so that gets none.
pub(crate) fn badge(restriction: Restriction) -> Option<String> {
    let text = match restriction {
        Restriction::TakenDown => tr("card-taken-down"),
        Restriction::Hidden => tr("card-hidden"),
        Restriction::Unapproved => tr("restriction-moderators"),
        Restriction::Adult => tr("adult-marked"),
        Restriction::Unrated => return None,
    };
    Some(text.into())
}

pub(crate) fn adult_effect(effect: AdultEffect) -> String {
    match effect {
        AdultEffect::Hides => tr("adult-effect-here"),
        AdultEffect::SettingIsOff => tr("adult-effect-off"),
        AdultEffect::AudienceIsNarrower => tr("adult-effect-narrower"),
    }
    .into()
}
