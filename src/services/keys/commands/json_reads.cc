// The commands that read JSON documents. For a legacy path they answer for its first match, and for a JSONPath with an
// array that has an element for each match.
#include <set>

#include "services/keys/commands/json_key.h"
#include "services/keys/commands/table.h"

namespace asterism::keys::documents::reads {

namespace {

/// The first match as JSON, or an array of all.
Status write_matches(Writer& writer, JsonKey& key, const Path& path, bool only_first) {
  TRY(const Matches matches, key.match(path.steps));
  if (only_first) return matches.empty() ? missing_path(path) : writer.write(*matches[0].value);
  writer.open('[');
  for (const Match& each : matches) {
    TRY_STATUS(writer.next());
    TRY_STATUS(writer.write(*each.value));
  }
  return writer.close(']');
}

Result<Bytes> text_at(Call& call, JsonKey& key, const Path& path, Spacing spacing) {
  if (path.is_root() && spacing.indent.empty() && spacing.newline.empty() && spacing.space.empty()) {
    TRY(Bytes text, key.stored_text());
    return path.is_legacy ? std::move(text) : '[' + text + ']';
  }
  Writer writer(call.budget(), spacing);
  TRY_STATUS(write_matches(writer, key, path, path.is_legacy));
  return std::move(writer.text);
}

/// An object with a member for each path.
Result<Bytes> text_at_each(Call& call, JsonKey& key, const std::vector<BytesView>& paths, Spacing spacing) {
  const bool are_legacy = std::ranges::all_of(paths, is_legacy_path);
  std::set<BytesView> written;
  Writer writer(call.budget(), spacing);
  writer.open('{');
  for (const BytesView text : paths) {
    TRY_STATUS(call.budget().hold(text.size()));
    if (!written.insert(text).second) continue;
    TRY(const Path path, Path::parse(text, call.budget()));
    TRY_STATUS(writer.next(text));
    TRY_STATUS(write_matches(writer, key, path, are_legacy));
  }
  TRY_STATUS(writer.close('}'));
  return std::move(writer.text);
}

Status get(Call& call) {
  TRY(JsonKey key, JsonKey::open(call, call.next()));
  Spacing spacing;
  std::vector<BytesView> paths;
  while (call.left() > 0) {
    if (call.option("indent")) {
      TRY(spacing.indent, call.value());
    } else if (call.option("newline")) {
      TRY(spacing.newline, call.value());
    } else if (call.option("space")) {
      TRY(spacing.space, call.value());
    } else if (call.option("format")) {
      return refuse("ERR FORMAT is not supported");
    } else if (!call.option("noescape")) {
      paths.push_back(call.next());
    }
  }
  if (!key.exists()) return call.answer_bulk(std::nullopt);
  TRY(const Path first, Path::parse(paths.empty() ? "." : paths[0], call.budget()));
  TRY(const Bytes text,
      paths.size() > 1 ? text_at_each(call, key, paths, spacing) : text_at(call, key, first, spacing));
  return call.answer_bulk(text);
}

Status mget(Call& call) {
  const Arguments names = call.take(call.left() - 1);
  TRY(const Path path, take_path(call));
  const auto text_in = [&](BytesView name) -> Result<Bytes> {
    TRY(JsonKey key, JsonKey::open(call, name));
    return key.exists() ? text_at(call, key, path, {}) : missing_path(path);
  };
  call.reply.array(names.size());
  for (const BytesView name : names) {
    const Result<Bytes> text = text_in(name);
    // A missing key or path, and a key of another type, give null.
    if (!text && text.error().code != ErrorCode::invalid_argument) return fail(text.error());
    TRY_STATUS(call.answer_bulk(text ? std::optional<BytesView>(*text) : std::nullopt));
    TRY_STATUS(call.budget().spend(1));
  }
  return {};
}

struct Question {
  /// Of the values that have an answer, as type_of() says. Empty: all.
  BytesView kind{};
  /// A legacy path without a match gives null instead of an error.
  bool may_miss = false;
  std::function<Status(const Value&)> answer;
};

Status ask(Call& call, JsonKey& key, const Path& path, const Question& question) {
  const auto fits = [&](const Value& value) { return question.kind.empty() || type_of(value) == question.kind; };
  TRY(const Matches matches, key.match(path.steps));
  if (path.is_legacy) {
    if (matches.empty()) return question.may_miss ? call.answer_bulk(std::nullopt) : missing_path(path);
    const Value& first = *matches[0].value;
    if (fits(first)) return question.answer(first);
    return refuse("WRONGTYPE wrong type of path value - expected {} but found {}", question.kind, type_of(first));
  }
  call.reply.array(matches.size());
  for (const Match& each : matches) {
    TRY_STATUS(fits(*each.value) ? question.answer(*each.value) : call.answer_bulk(std::nullopt));
    TRY_STATUS(call.budget().spend(1));
  }
  return {};
}

/// For the commands whose arguments are a key and perhaps a path.
Status ask(Call& call, const Question& question) {
  TRY(JsonKey key, JsonKey::open(call, call.next()));
  TRY(const Path path, take_path(call));
  TRY_STATUS(call.end());
  // Otherwise a missing key is an error.
  if (!key.exists() && (path.is_legacy || question.kind.empty())) return call.answer_bulk(std::nullopt);
  return ask(call, key, path, question);
}

Status type(Call& call) {
  if (call.reply.is_resp3()) call.reply.array(1);
  return ask(call, {.may_miss = true, .answer = [&](const Value& value) { return call.answer_bulk(type_of(value)); }});
}

Status strlen(Call& call) {
  const auto answer = [&](const Value& value) { return call.answer_count(value.get_string().size()); };
  return ask(call, {.kind = "string", .answer = answer});
}

Status arrlen(Call& call) {
  const auto answer = [&](const Value& value) { return call.answer_count(value.get_array().size()); };
  return ask(call, {.kind = "array", .answer = answer});
}

Status objlen(Call& call) {
  const auto answer = [&](const Value& value) { return call.answer_count(value.get_object().size()); };
  return ask(call, {.kind = "object", .may_miss = true, .answer = answer});
}

Status objkeys(Call& call) {
  const auto answer = [&](const Value& value) -> Status {
    call.reply.array(value.get_object().size());
    for (const auto& member : value.get_object()) {
      call.reply.bulk(member.key());
      TRY_STATUS(call.budget().spend_on_bytes(member.key().size()));
    }
    return {};
  };
  return ask(call, {.kind = "object", .may_miss = true, .answer = answer});
}

Status arrindex(Call& call) {
  TRY(JsonKey key, JsonKey::open(call, call.next()));
  TRY(const Path path, take_path(call));
  TRY(const Value wanted, parse(call.next(), call.budget()));
  TRY(const int64_t start, call.left() > 0 ? call.integer() : 0);
  TRY(const int64_t stop, call.left() > 0 ? call.integer() : 0);
  TRY_STATUS(call.end());
  const auto answer = [&](const Value& value) -> Status {
    const boost::json::array& array = value.get_array();
    if (array.empty()) return call.answer(-1);
    // A stop of 0 means the end.
    const int64_t end = stop > 0 ? std::min(stop, std::ssize(array)) : stop + std::ssize(array);
    for (size_t i = nearest_place(start, array.size()); std::cmp_less(i, end); ++i) {
      TRY(const bool is_found, are_equal(array[i], wanted, call.budget()));
      if (is_found) return call.answer_count(i);
    }
    return call.answer(-1);
  };
  return ask(call, key, path, {.kind = "array", .answer = answer});
}

Status write_as_resp(Call& call, const Value& value) {
  resp::Reply& reply = call.reply;
  if (value.is_array()) {
    reply.array(1 + value.get_array().size());
    reply.status("[");
    for (const Value& element : value.get_array()) TRY_STATUS(write_as_resp(call, element));
  } else if (value.is_object()) {
    reply.array(1 + 2 * value.get_object().size());
    reply.status("{");
    for (const auto& [name, member] : value.get_object()) {
      reply.bulk(name);
      TRY_STATUS(write_as_resp(call, member));
    }
  } else if (value.is_string()) {
    reply.bulk(value.get_string());
  } else if (value.is_int64()) {
    reply.integer(value.get_int64());
  } else if (value.is_number()) {
    reply.real(value.to_number<double>());
  } else if (value.is_bool()) {
    reply.status(value.get_bool() ? "true" : "false");
  } else {
    reply.null();
  }
  return call.budget().spend(1);
}

Status as_resp(Call& call) {
  return ask(call, {.answer = [&](const Value& value) { return write_as_resp(call, value); }});
}

/// MEMORY: the bytes of the value's text.
Status debug(Call& call) {
  if (call.left() < 2 || !call.option("memory")) return unknown_subcommand(call.arguments);
  TRY(JsonKey key, JsonKey::open(call, call.next()));
  TRY(const Path path, take_path(call));
  TRY_STATUS(call.end());
  if (!key.exists()) {
    path.is_legacy ? call.reply.integer(0) : call.reply.array(0);
    return {};
  }
  const auto answer = [&](const Value& value) -> Status {
    TRY(const Bytes text, text_of(value, call.budget()));
    return call.answer_count(text.size());
  };
  return ask(call, key, path, {.answer = answer});
}

constexpr uint32_t reading = flag::reads | flag::added;

}  // namespace

constexpr Command table[] = {
    {"json.get", -2, reading, one_key, get},         {"json.mget", -3, reading, {1, -2, 1}, mget},
    {"json.type", -2, reading, one_key, type},       {"json.strlen", -2, reading, one_key, strlen},
    {"json.arrlen", -2, reading, one_key, arrlen},   {"json.objlen", -2, reading, one_key, objlen},
    {"json.objkeys", -2, reading, one_key, objkeys}, {"json.arrindex", -4, reading, one_key, arrindex},
    {"json.resp", -2, reading, one_key, as_resp},    {"json.debug", -2, reading | flag::peeks, {2, 2, 1}, debug},
};

}  // namespace asterism::keys::documents::reads

asterism::keys::Commands asterism::keys::json_read_commands() { return documents::reads::table; }
