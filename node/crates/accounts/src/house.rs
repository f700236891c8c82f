//! Registration settings, and the pages that admins write.

use horahora_storage::{
    db::{Batch, StoreError},
    tables::PAGES,
};

use super::{HOUSE, HOUSE_KEY, People, RegistrationPolicy};

impl People {
    /// The registration settings.
    pub fn house(&self) -> Result<RegistrationPolicy, StoreError> {
        Ok(self.store.get(&HOUSE, HOUSE_KEY)?.unwrap_or_default())
    }

    /// Changes the registration settings.
    pub async fn set_house(&self, house: RegistrationPolicy) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        batch.put(&HOUSE, HOUSE_KEY, &house);
        self.store.write(batch)?;
        self.store.durable().await
    }

    /// The text of a page that admins wrote. None for the default text.
    pub fn page(&self, name: &str) -> Result<Option<String>, StoreError> {
        self.store.get(&PAGES, page_key(name).as_bytes())
    }

    /// Sets the text of a page. An empty text restores the default one.
    pub async fn set_page(&self, name: &str, text: &str) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        match text.is_empty() {
            true => batch.remove(&PAGES, page_key(name).as_bytes()),
            false => batch.put(&PAGES, page_key(name).as_bytes(), &text.to_owned()),
        }
        self.store.write(batch)?;
        self.store.durable().await
    }
}

fn page_key(name: &str) -> String {
    format!("page/{name}")
}
