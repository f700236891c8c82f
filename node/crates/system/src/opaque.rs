//! A shared value whose type the compiler does not look into.
//!
//! Every task that is spawned must be `Send`. To prove this, the compiler visits the types of all fields of all values that the
//! task uses, again for each generic function it is passed to. With databases and network clients among them, that took a third
//! of the time that the last crates need to compile.

use std::{any::Any, fmt, marker::PhantomData, ops::Deref, sync::Arc};

/// Like [`Arc`], but the fields of `T` are only checked where the value is made.
pub struct Opaque<T>(Arc<dyn Any + Send + Sync>, PhantomData<fn() -> T>);

impl<T: Send + Sync + 'static> Opaque<T> {
    /// Shares a value.
    pub fn new(value: T) -> Self {
        Self(Arc::new(value), PhantomData)
    }
}

impl<T> Clone for Opaque<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0), PhantomData)
    }
}

impl<T: 'static> Deref for Opaque<T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.0.downcast_ref().expect("`new` stores a value of this type")
    }
}

impl<T: fmt::Debug + 'static> fmt::Debug for Opaque<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}
