//! The behaviour of all forms, which needs neither scripts nor work in a handler: a form takes effect once, asks its
//! question first, saves only the changed fields, and keeps its input after a refusal (decision 0093).

use std::{collections::BTreeMap, net::SocketAddr, sync::Arc};

use axum::{
    Router,
    body::{Body, to_bytes},
    extract::{ConnectInfo, Request, State},
    http::{Extensions, HeaderMap, HeaderName, HeaderValue, Method, StatusCode, Uri, header, request::Parts},
    middleware::Next,
    response::{Html, IntoResponse, Response},
};
use horahora_system::boxed;
use horahora_web::{QuestionPage, question_with_input, tr};
use tower::ServiceExt as _;

use crate::{
    apps::quick_connect::QuickConnect,
    auth::{
        guard::{self, run_to_the_end, with_security_headers},
        language::SHOWN,
        rights::Need,
    },
    error::{ApiError, PageError},
    forms::{
        answers::{Answer, Answers, started_session},
        changes::Touched,
        markup::{Field, Page},
        stamp::{Question, Source, Submission, digest},
    },
    state::{
        AppState,
        auth::{COOKIE, cookie},
        frame::{Frames, page_frame},
        service::FromState as _,
    },
};

mod answers;
mod changes;
mod files;
mod markup;
mod refill;
mod stamp;

/// The limit of axum's `Form`, so that no form is refused that its handler would accept.
const MAX_FORM_BYTES: usize = 2 << 20;
const LOGIN_NEEDED: &str = "login-needed";
/// The header in which a script names the account of its page.
const PAGE_ACCOUNT: &str = "x-horahora-account";

/// The state of [`handle`].
#[derive(Debug, Clone)]
pub struct Forms {
    state: Arc<AppState>,
    /// The routes behind their access checks. They show the page of a form again.
    pages: Router,
    answers: Arc<Answers>,
    touched: Arc<Touched>,
}

impl Forms {
    pub fn new(state: Arc<AppState>, pages: Router) -> Self {
        Self { state, pages, answers: Arc::default(), touched: Arc::default() }
    }
}

/// Stamps the forms that a browser gets, and receives them. Requests of programs pass unchanged.
#[boxed]
pub async fn handle(State(forms): State<Forms>, request: Request, next: Next) -> Response {
    if !request.method().is_safe()
        && let Some(of_page) = request.headers().get(PAGE_ACCOUNT).and_then(|id| id.to_str().ok())
        && account_of(&forms.state, request.headers()).is_some_and(|account| account != digest(&of_page))
    {
        return with_other_account();
    }
    if !text_of(request.headers(), header::ACCEPT).contains("text/html") {
        return next.run(request).await;
    }
    let (head, body) = request.into_parts();
    let visit = Visit::new(forms, &head);
    let state = Arc::clone(&visit.forms.state);
    let (sent, body) = match encoding_of_own_form(&state, &head) {
        Some("application/x-www-form-urlencoded") => {
            let Ok(bytes) = to_bytes(body, MAX_FORM_BYTES).await else {
                let error =
                    ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, "too-large", "The form is too large.");
                return error.into_response();
            };
            (Submission::parse(&bytes), Body::from(bytes))
        }
        Some("multipart/form-data") => {
            match Submission::parse(head.uri.query().unwrap_or_default().as_bytes()) {
                Some(sent) => {
                    let (start, body) = files::peek(&head, body).await;
                    (Some(sent.with_files(start)), body)
                }
                None => (None, body),
            }
        }
        _ => (None, body),
    };
    let request = Request::from_parts(head, body);
    match sent {
        // The second click of a double click disconnects the first one, whose answer it needs.
        Some(sent) => run_to_the_end(&state, async move { visit.receive(&sent, request, next).await }).await,
        None => visit.pass_on(request, next).await,
    }
}

/// One request of a browser.
struct Visit {
    forms: Forms,
    uri: Uri,
    headers: HeaderMap,
    /// The values that the outer layers give to the handlers of pages.
    extensions: Extensions,
    /// Identifies the account in a stamp. None for a visitor.
    account: Option<String>,
    is_get: bool,
}

impl Visit {
    fn new(forms: Forms, head: &Parts) -> Self {
        let account = account_of(&forms.state, &head.headers);
        let mut extensions = Extensions::new();
        if let Some(client) = head.extensions.get::<ConnectInfo<SocketAddr>>() {
            extensions.insert(*client);
        }
        if let Some(quick_connect) = head.extensions.get::<QuickConnect>() {
            extensions.insert(quick_connect.clone());
        }
        Self {
            forms,
            uri: head.uri.clone(),
            headers: head.headers.clone(),
            extensions,
            account,
            is_get: head.method == Method::GET,
        }
    }

    async fn pass_on(&self, request: Request, next: Next) -> Response {
        let response = next.run(request).await;
        if !is_page(&response) {
            return response;
        }
        let source = if self.is_get { Source::of(&self.uri) } else { Source::Unknown };
        self.stamped(read(response).await, &source).await.into_response()
    }

    async fn receive(&self, sent: &Submission, mut request: Request, next: Next) -> Response {
        let id = sent.id(&self.uri);
        let slot = self.forms.answers.slot(&id, self.session());
        let mut first = slot.lock().await;
        if let Some(answer) = first.clone().filter(|answer| self.may_repeat(answer, sent)) {
            return answer.into_response();
        }
        if self.account.is_some() && !self.has_account_of(sent) {
            return with_other_account();
        }
        if let Some(question) = sent.open_question() {
            return self.ask(sent, question);
        }
        let fields = self.with_stored_values(sent).await;
        if sent.files.is_none() {
            let body = stamp::encode(&fields);
            request.headers_mut().insert(header::CONTENT_LENGTH, body.len().into());
            *request.body_mut() = Body::from(body);
        }
        let response = next.run(request).await;
        if response.status().is_client_error() || response.status().is_server_error() {
            return self.refuse(response, sent, &fields).await;
        }
        // A download can be large, and changes nothing.
        if !is_page(&response) && !response.status().is_redirection() {
            return response;
        }
        let answer = self.stamped(read(response).await, &Source::Answer(id.clone())).await;
        self.forms.answers.count(&id, self.session(), &slot, &answer);
        *first = Some(answer.clone());
        answer.into_response()
    }

    /// A stored answer does not outlast a login: a page can show secrets, and an ended session logs nobody in. Redirects
    /// stay, because their form may have ended the login.
    fn may_repeat(&self, answer: &Answer, sent: &Submission) -> bool {
        let Some(session) = started_session(answer).filter(|session| !session.is_empty()) else {
            return answer.status().is_redirection() || self.has_account_of(sent);
        };
        let cookie = HeaderValue::try_from(format!("{COOKIE}={session}")).ok();
        let headers: HeaderMap = cookie.map(|cookie| (header::COOKIE, cookie)).into_iter().collect();
        account_of(&self.forms.state, &headers).is_some()
    }

    /// Everybody may send the form of a visitor.
    fn has_account_of(&self, sent: &Submission) -> bool {
        sent.stamp.account.is_none() || sent.stamp.account == self.account
    }

    /// The submitted fields. Those of a form that edits stored values get the present value, unless the user changed them.
    async fn with_stored_values(&self, sent: &Submission) -> Vec<Field> {
        let Some(edits) = &sent.stamp.edits else { return sent.fields.clone() };
        let page = Page::parse(&self.load(&edits.address).await.unwrap_or_default());
        match page.editing_form(self.uri.path(), &edits.subject) {
            Some(stored) => self.forms.touched.merge(&sent.fields, edits, stored),
            None => sent.fields.clone(),
        }
    }

    /// Shows the refused form with its input and the reason.
    async fn refuse(&self, response: Response, sent: &Submission, fields: &[Field]) -> Response {
        // A script shows the reason in the page that still has the input.
        if self.headers.contains_key(SHOWN) {
            return response;
        }
        let (status, path) = (response.status(), self.uri.path());
        let error = response.extensions().get::<PageError>().cloned();
        let reason = match error {
            Some(error) if error.code == LOGIN_NEEDED => return self.ask_for_login(sent),
            Some(error) => Some(error.text),
            None if is_page(&response) => None,
            // axum refuses a field of the wrong type in plain English, before the handler.
            None if status == StatusCode::UNPROCESSABLE_ENTITY => Some(tr("form-invalid").to_string()),
            None => return response,
        };
        let answer = if let Some(reason) = reason {
            let page = self.page_of(sent).await;
            let page = page.and_then(|page| refill::with_reason(&page, path, fields, &reason));
            let Some(page) = page else { return response };
            read(with_security_headers((status, Html(page)).into_response())).await
        } else {
            read(response).await.map(|page| refill::own(&page, path, fields))
        };
        self.stamped(answer, &sent.stamp.source).await.into_response()
    }

    fn ask(&self, sent: &Submission, question: &Question) -> Response {
        let page = QuestionPage {
            title: question.label.clone(),
            texts: vec![question.text.clone()],
            button: question.label.clone(),
            is_destructive: true,
            ..self.question_page(sent)
        };
        with_security_headers(Html(question_with_input(&page, &sent.confirmed(), &[], false)).into_response())
    }

    /// The browser keeps the input in this page, so that the node stores nothing for a sender without a login.
    fn ask_for_login(&self, sent: &Submission) -> Response {
        let page = QuestionPage {
            title: tr("form-login-title").into(),
            texts: vec![tr("form-login-ended").into()],
            button: tr("form-send-again").into(),
            ..self.question_page(sent)
        };
        let html = Html(question_with_input(&page, &sent.without_secrets(), &sent.stamp.file_fields, true));
        with_security_headers((StatusCode::UNAUTHORIZED, html).into_response())
    }

    fn question_page(&self, sent: &Submission) -> QuestionPage {
        QuestionPage {
            frame: page_frame(&Frames::from_state(&self.forms.state), &self.headers),
            action: self.uri.path_and_query().map_or("/", |address| address.as_str()).to_owned(),
            back: sent.stamp.source.address().unwrap_or("/").to_owned(),
            ..QuestionPage::default()
        }
    }

    async fn stamped(&self, answer: Answer, source: &Source) -> Answer {
        let mut page =
            if stamp::has_forms(answer.body()) { Page::parse_forms(answer.body()) } else { Page::default() };
        let mut loaded = BTreeMap::<String, Page>::new();
        for form in &mut page.forms {
            let Some(address) = form.edits().filter(|_| !self.is_get) else { continue };
            // The answer to a form can show input that is not stored, such as that of a preview.
            if !loaded.contains_key(address) {
                let stored = Page::parse(&self.load(address).await.unwrap_or_default());
                loaded.insert(address.to_owned(), stored);
            }
            let stored = loaded[address].editing_form(form.action(), form.subject());
            form.stored = stored.map(|stored| stored.controls.clone());
        }
        answer.map(|html| stamp::add(&html, &page, source, self.account.as_deref()))
    }

    async fn page_of(&self, sent: &Submission) -> Option<String> {
        let source = &sent.stamp.source;
        match source {
            Source::Address(_) => self.load(source.address()?).await,
            Source::Answer(id) => {
                let slot = self.forms.answers.slot(id, self.session());
                let answer = slot.lock().await.clone();
                answer.filter(|answer| self.may_repeat(answer, sent)).map(Answer::into_body)
            }
            Source::Unknown => None,
        }
    }

    /// The page at an address, with the rights of this browser.
    async fn load(&self, address: &str) -> Option<String> {
        let mut request = Request::builder().uri(address).body(Body::empty()).ok()?;
        *request.headers_mut() = self.headers.clone();
        request.headers_mut().remove(header::CONTENT_LENGTH);
        *request.extensions_mut() = self.extensions.clone();
        let Ok(response) = self.forms.pages.clone().oneshot(request).await;
        if !is_page(&response) || !response.status().is_success() {
            return None;
        }
        Some(read(response).await.into_body())
    }

    fn session(&self) -> &str {
        cookie(&self.headers, COOKIE).unwrap_or_default()
    }
}

/// Identifies the sender's account in a stamp. None for a visitor.
fn account_of(state: &AppState, headers: &HeaderMap) -> Option<String> {
    let caller = state.auth.who(headers);
    let user = caller.person.map(|user| user.id.to_string()).unwrap_or_default();
    caller.rank.map(|_| digest(&user))
}

fn with_other_account() -> Response {
    let message = "This form was opened with another account.";
    let error = ApiError::new(StatusCode::UNAUTHORIZED, LOGIN_NEEDED, message);
    error.with_text(tr("form-other-account")).into_response()
}

/// None unless a page of this node has sent the request. The guard refuses those of other sites.
fn encoding_of_own_form<'a>(state: &AppState, head: &'a Parts) -> Option<&'a str> {
    let is_own = head.method == Method::POST
        && guard::check(state, Need::Anyone, &head.method, head.uri.path(), &head.headers).is_ok();
    text_of(&head.headers, header::CONTENT_TYPE).split(';').next().filter(|_| is_own)
}

/// Files have an ETag, and their bytes are sent unchanged.
fn is_page(response: &Response) -> bool {
    let headers = response.headers();
    text_of(headers, header::CONTENT_TYPE).starts_with("text/html") && !headers.contains_key(header::ETAG)
}

async fn read(response: Response) -> Answer {
    let (mut head, body) = response.into_parts();
    head.headers.remove(header::CONTENT_LENGTH);
    // A page is complete in memory, so reading it cannot fail.
    let bytes = to_bytes(body, usize::MAX).await.unwrap_or_default();
    Answer::from_parts(head, String::from_utf8_lossy(&bytes).into_owned())
}

fn text_of(headers: &HeaderMap, name: HeaderName) -> &str {
    headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}
