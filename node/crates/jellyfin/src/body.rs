//! Bodies of requests: JSON objects whose names can have any case, with any content type.

use axum::{
    body::Bytes,
    extract::{FromRequest, Request},
};
use horahora_web_services::error::ApiError;
use serde_json::{Map, Value};

/// A JSON object. An empty body is an empty object.
#[derive(Debug, Clone, Default)]
pub(crate) struct Body(Map<String, Value>);

impl Body {
    fn read(bytes: &[u8]) -> Result<Self, ApiError> {
        if bytes.trim_ascii().is_empty() {
            return Ok(Self::default());
        }
        let value: Value = serde_json::from_slice(bytes).map_err(|error| {
            ApiError::bad("invalid-json", format!("The body is not valid JSON: {error}."))
        })?;
        Ok(Self::of(&value))
    }

    /// An object within the body. Empty if it is something else.
    pub(crate) fn of(value: &Value) -> Self {
        let fields = value.as_object().into_iter().flatten();
        Self(fields.map(|(name, value)| (name.to_ascii_lowercase(), value.clone())).collect())
    }

    /// A value. None if it is missing or null.
    pub(crate) fn get(&self, name: &str) -> Option<&Value> {
        self.0.get(&name.to_ascii_lowercase()).filter(|value| !value.is_null())
    }

    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        self.get(name)?.as_str()
    }

    /// A number. Some apps send numbers as text.
    pub(crate) fn number(&self, name: &str) -> Option<u64> {
        let value = self.get(name)?;
        value.as_u64().or_else(|| value.as_str()?.parse().ok())
    }

    pub(crate) fn flag(&self, name: &str) -> Option<bool> {
        self.get(name)?.as_bool()
    }

    /// A list of texts.
    pub(crate) fn list(&self, name: &str) -> Vec<&str> {
        self.get(name).and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str).collect()
    }
}

impl From<Body> for Value {
    fn from(body: Body) -> Self {
        Self::Object(body.0)
    }
}

impl<S: Send + Sync> FromRequest<S> for Body {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &S) -> Result<Self, ApiError> {
        let bytes = Bytes::from_request(request, state).await.map_err(|error| {
            ApiError::new(
                error.status(),
                "bad-request",
                "The body was not received completely or is too large.",
            )
        })?;
        Self::read(&bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_can_have_any_case() {
        let body = Body::read(br#"{"username": "ada", "PW": null, "PositionTicks": "12", "Ids": ["a", 1]}"#)
            .unwrap();
        assert_eq!((body.text("Username"), body.text("Pw")), (Some("ada"), None));
        assert_eq!((body.number("positionTicks"), body.list("ids")), (Some(12), vec!["a"]));
        assert!(
            Body::read(b" ").unwrap().get("a").is_none() && Body::read(b"[]").unwrap().get("a").is_none()
        );
        assert_eq!(Body::read(b"{").unwrap_err().code, "invalid-json");
    }
}
