//! Made-up watch histories of any size, and the form that uploads them.

/// The content type of [`form`].
pub const FORM_TYPE: &str = "multipart/form-data; boundary=end";

/// A kind of history.
#[derive(Debug, Clone, Copy)]
pub enum History {
    /// Takeout's `watch-history.json`.
    Json,
    /// Takeout's `watch-history.html`.
    Html,
    /// JSON that takes as much memory as possible when it is parsed. It has no videos.
    TinyRecords,
}

impl History {
    /// A history of at least this size. Each entry has another video, all watched on 5 March 2024 at 10:15 UTC.
    #[must_use]
    pub fn text(self, bytes: usize) -> String {
        let (start, between, end) = match self {
            Self::Html => ("<html><head><meta charset=\"UTF-8\"></head><body>", "", "</body></html>"),
            Self::Json | Self::TinyRecords => ("[", ",", "]"),
        };
        let (mut text, mut number) = (format!("{start}{}", self.entry(0)), 0);
        while text.len() < bytes {
            number += 1;
            text.push_str(between);
            text.push_str(&self.entry(number));
        }
        text + end
    }

    fn entry(self, number: usize) -> String {
        const CHANNEL: &str = "https://www.youtube.com/channel/UCuAXFkgsw1L7xaCfnd5JJOw";
        match self {
            Self::TinyRecords => "{\"a\":1}".to_owned(),
            Self::Json => format!(
                "{{\n  \"header\": \"YouTube\",\n  \"title\": \"Watched Film {number}\",\n  \
                \"titleUrl\": \"https://www.youtube.com/watch?v\\u003d{number:011}\",\n  \
                \"subtitles\": [{{\n    \"name\": \"うさぎ\",\n    \"url\": \"{CHANNEL}\"\n  }}],\n  \
                \"time\": \"2024-03-05T10:15:00.000Z\",\n  \"products\": [\"YouTube\"],\n  \
                \"activityControls\": [\"YouTube watch history\"]\n}}"
            ),
            Self::Html => format!(
                "<div class=\"outer-cell mdl-cell mdl-cell--12-col\"><div class=\"content-cell mdl-cell mdl-cell--6-col\">\
                Watched&nbsp;<a href=\"https://www.youtube.com/watch?v={number:011}\">Film {number}</a><br>\
                <a href=\"{CHANNEL}\">うさぎ</a><br>5 mars 2024, 11:15:00 CET<br></div>\
                <div class=\"content-cell mdl-cell mdl-cell--12-col\"><b>Products:</b><br>&emsp;YouTube<br></div></div>"
            ),
        }
    }
}

/// The body with which a browser sends a file from the page **Watch history**.
#[must_use]
pub fn form(file: &[u8]) -> Vec<u8> {
    let head = "--end\r\nContent-Disposition: form-data; name=\"history\"; filename=\"history\"\r\n\r\n";
    [head.as_bytes(), file, b"\r\n--end--\r\n"].concat()
}
