// Decodes JSON at least as strictly as Jellyfin's Kotlin SDK. Kotlin replaces a bad date or an optional field's unknown enum
// value with a default. Here they are errors, because the app loses the value.

import assert from "node:assert/strict";

import { enums, messages, models } from "./declarations.mjs";
import { DATES, FLOATS, LONGS, MAPS_WITHOUT_NULL, MAP_KEYS, NEWER_VALUES, OPTIONAL, REQUIRED, UUIDS } from "./kotlin.mjs";

const UUID = /^([0-9a-f]{32}|[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12})$/;
const DATE = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)$/;
const NULLABLE = / \| null$/;

/** A number as it was written. `JSON.parse` turns 1.0 into 1, but Kotlin refuses 1.0 for an integer. */
class Numeral {
  constructor(text) {
    this.text = text;
  }
}

function parse(json) {
  const marked = json.replace(/"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g, (token) => (token[0] === '"' ? token : `{"#":"${token}"}`));
  return JSON.parse(marked, (_, value) => (value?.["#"] ? new Numeral(value["#"]) : value));
}

const isObject = (value) => value?.constructor === Object;

function* stringErrors(value, { model, field, path }) {
  if (typeof value !== "string") yield `${path} is not a string`;
  else if ((field === "MessageId" || UUIDS[model]?.includes(field)) && !UUID.test(value)) yield `${path} is not a UUID`;
  else if (DATES.includes(field) && !(DATE.test(value) && Number.isFinite(Date.parse(value)))) yield `${path} is not a date`;
}

function* numberErrors(value, { field, path }) {
  if (!(value instanceof Numeral)) return yield `${path} is not a number`;
  if (FLOATS.includes(field)) return;
  const bits = LONGS.test(field) ? 64 : 32;
  const fits = /^-?\d+$/.test(value.text) && BigInt.asIntN(bits, BigInt(value.text)) === BigInt(value.text);
  if (!fits) yield `${path} is not an integer of ${bits} bits`;
}

function* mapErrors(value, type, place, keys) {
  if (!isObject(value)) return yield `${place.path} is not an object`;
  const inner = MAPS_WITHOUT_NULL.includes(place.field) ? type.replace(NULLABLE, "") : type;
  for (const [key, entry] of Object.entries(value)) {
    const path = `${place.path}.${key}`;
    if (keys) yield* errors(key, keys, { path });
    yield* errors(entry, inner, { ...place, path, isInMap: true });
  }
}

function* modelErrors(value, model, path) {
  if (!isObject(value)) return yield `${path} is not an object`;
  for (const [field, type] of models.get(model)) {
    const place = { model, field, path: `${path}.${field}` };
    const isRequired = NULLABLE.test(type) ? REQUIRED[model]?.includes(field) : !OPTIONAL[model]?.includes(field);
    if ((value[field] ?? null) !== null) yield* errors(value[field], type, place);
    else if (isRequired) yield `${place.path} is required`;
  }
}

function* errors(value, declared, place) {
  const { path } = place;
  const type = declared.replace(NULLABLE, "");
  const element = /^Array<(.*)>$/.exec(type)?.[1];
  // TypeScript has a model where Kotlin has a map of maps.
  const entry = type.endsWith("ImageBlurHashes")
    ? "{ [key: string]: string; }"
    : /^\{ \[key: string\]: (.*); \}$/.exec(type)?.[1];
  if (value === null) {
    if (type === declared) yield `${path} is null`;
  } else if (element) {
    if (!Array.isArray(value)) return yield `${path} is not an array`;
    for (const [index, one] of value.entries()) yield* errors(one, element, { ...place, path: `${path}[${index}]` });
  } else if (entry) {
    yield* mapErrors(value, entry, place, !place.isInMap && MAP_KEYS[place.field]);
  } else if (type === "string") {
    yield* stringErrors(value, place);
  } else if (type === "number") {
    yield* numberErrors(value, place);
  } else if (type === "boolean") {
    if (typeof value !== "boolean") yield `${path} is not a boolean`;
  } else if (enums.has(type)) {
    if (!enums.get(type).includes(value) || NEWER_VALUES[type]?.includes(value)) yield `${path}: ${value} is not in ${type}`;
  } else {
    assert.ok(models.has(type), `${path} has the unknown type ${type}`);
    yield* modelErrors(value, type, path);
  }
}

/** Returns the value of `json`, or throws with all its errors. `type` is written as in TypeScript: `Array<UserDto>`. */
export function decode(json, type) {
  const found = [...errors(parse(json), type, { path: type })];
  assert.ok(found.length === 0, `${found.join("\n")}\nin ${json.slice(0, 2000)}`);
  return JSON.parse(json);
}

/** The same for a message on the socket. */
export function decodeMessage(json) {
  const { MessageType: type } = JSON.parse(json);
  assert.ok(messages.has(type), `unknown MessageType in ${json}`);
  return decode(json, messages.get(type));
}
