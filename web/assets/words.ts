// Texts of the scripts. The server puts them into `<template class="words">`, in the language of the page.

/** The text with a name. Values replace placeholders such as `{time}`. */
export function word(name: string, values: Record<string, string | number> = {}): string {
  let said: string | undefined;
  for (const place of document.querySelectorAll<HTMLElement>("template.words")) said ??= place.dataset[name];
  return (said ?? name).replace(/\{(\w+)\}/g, (_, key: string) => String(values[key] ?? ""));
}

const { lang, dataset } = document.documentElement;

/** Headers for requests to the API. Errors get the page's language, and the node refuses a change after a login as somebody else. */
export const PAGE_HEADERS: Record<string, string> = { "x-horahora-language": lang, ...(dataset["account"] ? { "x-horahora-account": dataset["account"] } : {}) };
