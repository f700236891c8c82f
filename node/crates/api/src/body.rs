//! The extractor for JSON bodies whose wrong fields have an error code of their own. Other bodies use `axum::Json`, which answers
//! with 422 `bad-body`.

use std::{fmt::Display, marker::PhantomData};

use axum::extract::{FromRequest, Request, rejection::BytesRejection};
use bytes::Bytes;
use horahora_web_services::error::ApiError;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

pub(crate) struct Body<T>(Bytes, PhantomData<T>);

impl<T, S: Send + Sync> FromRequest<S> for Body<T> {
    type Rejection = BytesRejection;

    async fn from_request(request: Request, state: &S) -> Result<Self, BytesRejection> {
        Ok(Self(Bytes::from_request(request, state).await?, PhantomData))
    }
}

impl<T: DeserializeOwned> Body<T> {
    /// A wrong or missing field gives 400 with `code`. Null counts as missing, and JSON that is not an object has no fields.
    pub(crate) fn read(self, code: &'static str) -> Result<T, ApiError> {
        let mut fields = match serde_json::from_slice(&self.0) {
            Ok(Value::Object(fields)) => fields,
            Ok(_) => Map::new(),
            Err(error) => {
                return Err(ApiError::bad("invalid-json", format!("The body is not valid JSON: {error}.")));
            }
        };
        fields.retain(|_, value| !value.is_null());
        serde_path_to_error::deserialize(Value::Object(fields)).map_err(|error| invalid(code, error))
    }

    /// Every error gives 400 with `code`, including invalid JSON.
    pub(crate) fn read_strictly(self, code: &'static str) -> Result<T, ApiError> {
        serde_json::from_slice(&self.0).map_err(|error| invalid(code, error))
    }
}

fn invalid(code: &'static str, error: impl Display) -> ApiError {
    ApiError::bad(code, format!("The body is not valid: {error}. The page /api describes its fields."))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::bodies::{NewGroup, NewTicket};

    fn body<T>(text: &'static str) -> Body<T> {
        Body(Bytes::from(text), PhantomData)
    }

    #[test]
    fn null_unknown_and_lenient_fields_are_accepted() {
        let group = |text| body::<NewGroup>(text).read("bad-rules").unwrap();
        let lenient = group(r#"{"name": 5, "private": true, "copies": null, "other": 1}"#);
        assert_eq!((lenient.name.as_str(), lenient.private), ("", Some(true)));
        assert_eq!(lenient.copies, group("[]").copies);
    }

    #[test]
    fn errors_have_the_code_of_the_route_and_name_the_field() {
        let error = |text| body::<NewGroup>(text).read("bad-rules").err().unwrap();
        let wrong = error(r#"{"copies": -1}"#);
        assert!(wrong.code == "bad-rules" && wrong.message.contains("copies"), "{wrong:?}");
        assert_eq!(error("").code, "invalid-json");
        for text in ["", r#"{"uses": null}"#, r#"{"other": 1}"#] {
            let error = body::<NewTicket>(text).read_strictly("bad-invitation").err().unwrap();
            assert_eq!(error.code, "bad-invitation", "{text}");
        }
    }
}
