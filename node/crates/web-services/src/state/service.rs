//! Services as arguments of handlers, so that a signature shows which parts of the node its handler can reach.

use std::{convert::Infallible, fmt, marker::PhantomData, ops::Deref, sync::Arc};

use axum::{extract::FromRequestParts, http::request::Parts};

use crate::state::AppState;

/// One service of the node. Cheap to clone.
pub struct Service<T>(Arc<AppState>, PhantomData<fn() -> T>);

/// A [`Service`], or a struct of [`services!`](crate::services!).
pub trait FromState {
    fn from_state(state: &Arc<AppState>) -> Self;
}

/// A type of which the node has one value.
pub trait Provided {
    fn of(state: &AppState) -> &Self;
}

/// Declares a struct of the services that one job needs. Its fields are [`Service`]s, or other such structs. It can be an argument
/// of a handler.
#[macro_export]
macro_rules! services {
    ($(#[$attribute:meta])* $visibility:vis struct $name:ident {
        $($(#[$field_attribute:meta])* $field_visibility:vis $field:ident: $type:ty,)+
    }) => {
        $(#[$attribute])*
        #[derive(Debug, Clone)]
        $visibility struct $name {
            $($(#[$field_attribute])* $field_visibility $field: $type,)+
        }

        impl $crate::state::service::FromState for $name {
            fn from_state(state: &::std::sync::Arc<$crate::AppState>) -> Self {
                Self { $($field: $crate::state::service::FromState::from_state(state),)+ }
            }
        }

        impl ::axum::extract::FromRequestParts<::std::sync::Arc<$crate::AppState>> for $name {
            type Rejection = ::std::convert::Infallible;

            fn from_request_parts(
                _: &mut ::axum::http::request::Parts,
                state: &::std::sync::Arc<$crate::AppState>,
            ) -> impl Future<Output = ::std::result::Result<Self, Self::Rejection>> + Send {
                ::std::future::ready(Ok($crate::state::service::FromState::from_state(state)))
            }
        }
    };
}

/// Makes fields of the state available as services.
macro_rules! provide {
    ($($field:ident: $type:ty,)+) => {
        $(impl $crate::state::service::Provided for $type {
            fn of(state: &$crate::AppState) -> &Self {
                &state.$field
            }
        })+
    };
}
pub(super) use provide;

impl<T: Provided> FromState for Service<T> {
    fn from_state(state: &Arc<AppState>) -> Self {
        Self(Arc::clone(state), PhantomData)
    }
}

impl<T: Provided> FromRequestParts<Arc<AppState>> for Service<T> {
    type Rejection = Infallible;

    fn from_request_parts(
        _: &mut Parts,
        state: &Arc<AppState>,
    ) -> impl Future<Output = Result<Self, Infallible>> + Send {
        std::future::ready(Ok(Self::from_state(state)))
    }
}

impl<T: Provided> Deref for Service<T> {
    type Target = T;

    fn deref(&self) -> &T {
        T::of(&self.0)
    }
}

impl<T> Clone for Service<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0), PhantomData)
    }
}

impl<T> fmt::Debug for Service<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(std::any::type_name::<T>())
    }
}
