// The replays prove nothing if the decoder accepts everything. Each case changes one thing in a valid value.

import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { decode, decodeMessage } from "./decode.mjs";

const ID = "0123456789abcdef0123456789abcdef";

function rejects(name, read, valid, [from, to], error) {
  it(`rejects ${name}`, () => {
    const json = JSON.stringify(valid);
    assert.deepEqual(read(json), valid);
    assert.throws(() => read(json.replace(from, to)), (thrown) => thrown.message.split("\n")[0].endsWith(error));
  });
}

describe("the strict decoder", () => {
  const as = (type) => (json) => decode(json, type);

  const filters = { Genres: ["a"], Years: [2023] };
  const genreObject = ['"a"', `{"Name":"a","Id":"${ID}"}`];
  rejects("objects as genres of /Items/Filters", as("QueryFiltersLegacy"), filters, genreObject, "Genres[0] is not a string");

  const sessions = [{
    UserId: ID, PlayableMediaTypes: ["Video"], SupportedCommands: ["PlayState"], IsActive: true, SupportsMediaControl: true,
    SupportsRemoteControl: true, HasCustomDeviceName: false,
    LastActivityDate: "2026-01-02T03:04:05Z", LastPlaybackCheckIn: "2026-01-02T03:04:05.1234567Z",
  }];
  const spelling = ["PlayState", "Playstate"];
  rejects(
    "Kodi's spelling in /Sessions",
    as("Array<SessionInfoDto>"),
    sessions,
    spelling,
    "Playstate is not in GeneralCommandType",
  );

  const command = { Name: "DisplayMessage", ControllingUserId: ID, Arguments: { TimeoutMs: "5" } };
  const message = { MessageType: "GeneralCommand", MessageId: ID, Data: command };
  rejects("null in DisplayMessage", decodeMessage, message, ['"5"', "null"], "Arguments.TimeoutMs is null");
  rejects("a message without ID", decodeMessage, message, ["MessageId", "Other"], "MessageId is required");

  const item = {
    Id: ID, Type: "Movie", Name: "1.5", Overview: null, IsFolder: false, Width: 640, RunTimeTicks: 2 ** 40, CommunityRating: 7.5,
    DateCreated: "2026-01-02T03:04:05Z", ImageTags: { Primary: "tag" }, ImageBlurHashes: { Thumb: { tag: "hash" } }, Tags: ["b"],
  };
  for (const [name, change, error] of [
    ["a missing field", ['"Type"', '"Kind"'], "Type is required"],
    ["null in a required field", ['"Movie"', "null"], "Type is required"],
    ["null in a list", ['"b"', "null"], "Tags[0] is null"],
    ["null in a map", ['"tag"', "null"], "ImageTags.Primary is null"],
    ["a number for a boolean", ["false", "0"], "IsFolder is not a boolean"],
    ["a string for a number", ["640", '"wide"'], "Width is not a number"],
    ["a fraction in an Int", ["640", "640.0"], "Width is not an integer of 32 bits"],
    ["a Long in an Int", ["640", "2147483648"], "Width is not an integer of 32 bits"],
    ["an overflow of a Long", [String(2 ** 40), "9223372036854775808"], "RunTimeTicks is not an integer of 64 bits"],
    ["a short UUID", [ID, ID.slice(1)], "Id is not a UUID"],
    ["a date without time zone", ["05Z", "05"], "DateCreated is not a date"],
    ["an unknown map key", ["Primary", "primary"], "primary is not in ImageType"],
  ]) {
    rejects(name, as("BaseItemDto"), item, change, error);
  }
});
