//! The tests of pages and texts. They are one program, so that the templates are compiled and linked only once.

mod groups;
mod moderate;
mod nodes;
mod pages;
mod terms;
