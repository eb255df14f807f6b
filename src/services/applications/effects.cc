#include "services/applications/effects.h"

#include <openssl/rand.h>

#include <ranges>

#include "engine/base/ascii.h"
#include "front/http/http_client.h"
#include "front/http/url.h"
#include "front/service/neighbours.h"
#include "services/applications/erlang/big_integer.h"
#include "services/applications/erlang/term_json.h"
#include "services/applications/lua/values.h"
#include "services/applications/settings.h"

namespace asterism::applications {

Term named(std::initializer_list<std::pair<std::string_view, Term>> members) {
  std::vector<std::pair<Term, Term>> entries;
  for (const auto& [name, value] : members)
    if (!value.is_atom("nil")) entries.emplace_back(Term::binary(Bytes(name)), value);
  return Term::map(std::move(entries));
}

Term headers_term(const HttpHeaders& headers) {
  std::vector<std::pair<Term, Term>> entries;
  for (const auto& [name, value] : headers) entries.emplace_back(Term::binary(folded(name)), Term::binary(value));
  return Term::map(std::move(entries));
}

Term values_by_name(const std::vector<std::pair<std::string, std::string>>& pairs) {
  std::map<std::string, std::vector<Term>> lists;
  for (const auto& [name, value] : pairs) lists[name].push_back(Term::binary(value));
  std::vector<std::pair<Term, Term>> entries;
  for (auto& [name, values] : lists) entries.emplace_back(Term::binary(name), Term::list(std::move(values)));
  return Term::map(std::move(entries));
}

Term header_values_term(HttpHeaders headers) {
  for (auto& [name, value] : headers) name = folded(name);
  return values_by_name(headers);
}

Result<HttpHeaders> headers_from(const Term& map) {
  HttpHeaders headers;
  for (size_t i = 0; i < map.items().size(); i += 2) {
    const std::string name = folded(map[i].text());
    const auto allowed = [](char c) { return (c >= 'a' && c <= 'z') || is_digit(c) || c == '-' || c == '_'; };
    if (!map.is(Term::Kind::map) || name.empty() || !std::ranges::all_of(name, allowed) ||
        !map[i + 1].is(Term::Kind::binary))
      return fail(ErrorCode::invalid_argument, "headers are strings by names of letters, digits, - and _");
    if (name == "content-length" || name == "transfer-encoding" || name == "connection" || name == "host")
      return fail(ErrorCode::invalid_argument, "the header {} is set by the node", name);
    headers.emplace_back(map[i].text(), map[i + 1].text());
  }
  return headers;
}

namespace {

constexpr Duration outside_request_limit = 10s;
constexpr int64_t random_bytes_max = 64 << 10;
constexpr size_t method_bytes_max = 32;
/// No mutation of a table holds a longer text.
constexpr size_t column_json_bytes_max = 16 << 20;

Term count_term(uint64_t count) { return Term::integer(static_cast<int64_t>(count)); }
Term bytes_or_nil(std::optional<Bytes> bytes) { return bytes ? Term::binary(std::move(*bytes)) : Term::nil(); }
std::optional<Bytes> bytes_in(const Term& term) {
  return term.is(Term::Kind::binary) ? std::optional(Bytes(term.text())) : std::nullopt;
}

Result<TableAccess::Datum> datum_of(const Term& term) {
  using Kind = TableAccess::Datum::Kind;
  using enum Term::Kind;
  if (term.is_atom("nil")) return TableAccess::Datum();
  if (term.is_atom("true") || term.is_atom("false")) return TableAccess::Datum{Kind::boolean, Bytes(term.text())};
  if (term.is(binary) || term.is(atom)) return TableAccess::Datum{Kind::string, Bytes(term.text())};
  if (term.is(integer)) return TableAccess::Datum{Kind::integer, fmt::to_string(term.number())};
  if (term.is(real)) return TableAccess::Datum{.kind = Kind::real, .real = term.real_number()};
  if (auto digits = big_integer_text(term)) return TableAccess::Datum{Kind::integer, std::move(*digits)};
  if (!term.is(list) && !term.is(tuple) && !term.is(map))
    return fail(ErrorCode::invalid_argument, "{:.64} fits no column", to_string(term));
  TableAccess::Datum container{.kind = term.is(map) ? Kind::map : Kind::list};
  for (const Term& item : term.items()) {
    TRY(container.items.emplace_back(), datum_of(item));
  }
  return container;
}

Task<Result<Term>> query_tables(TableAccess& tables, const std::string& user, const Term& request) {
  TableAccess::Statement statement{.text = Bytes(request[1].text()), .page = bytes_in(request[3])};
  for (const Term& value : request[2].items()) {
    CO_TRY(TableAccess::Datum datum, datum_of(value));
    const bool is_container =
        datum.kind == TableAccess::Datum::Kind::list || datum.kind == TableAccess::Datum::Kind::map;
    if (is_container) datum.text = term_to_exact_json(value, FloatNotation::plain, column_json_bytes_max).value_or("");
    statement.data.push_back(std::move(datum));
  }
  CO_TRY(auto result, co_await tables.execute(user, std::move(statement)));
  std::vector<Term> columns, rows;
  for (auto& [name, type] : result.columns) columns.push_back(Term::list({Term::binary(name), Term::binary(type)}));
  for (auto& row : result.rows) {
    std::vector<Term> cells;
    for (auto& cell : row) cells.push_back(bytes_or_nil(std::move(cell)));
    rows.push_back(Term::list(std::move(cells)));
  }
  co_return Term::list({Term::list(std::move(columns)), Term::list(std::move(rows)), bytes_or_nil(result.next)});
}

/// A null within a list is false, as in Redis's scripts, so that the list has no holes.
Term term_of(KeyAccess::Reply reply, Term null) {
  using Kind = KeyAccess::Reply::Kind;
  if (reply.kind == Kind::null) return null;
  if (reply.kind == Kind::integer) return Term::integer(reply.number);
  if (reply.kind == Kind::string) return Term::binary(std::move(reply.text));
  std::vector<Term> items;
  for (KeyAccess::Reply& item : reply.items) items.push_back(term_of(std::move(item), Term::boolean(false)));
  return Term::list(std::move(items));
}

Task<Result<Term>> call_keys(KeyAccess& keys, const std::string& user, const Term& request) {
  std::vector<Bytes> command;
  for (const Term& word : request[2].items()) {
    if (word.is(Term::Kind::binary))
      command.emplace_back(word.text());
    else if (word.is(Term::Kind::integer))
      command.push_back(fmt::to_string(word.number()));
    else if (word.is(Term::Kind::real))
      command.push_back(fmt::to_string(word.real_number()));
    else
      co_return fail(ErrorCode::invalid_argument, "a command's arguments are strings and numbers, not {:.64}",
                     to_string(word));
  }
  const auto database =
      static_cast<uint32_t>(std::min<uint64_t>(static_cast<uint64_t>(request[1].number()), UINT32_MAX));
  CO_TRY(KeyAccess::Reply reply, co_await keys.call(user, database, std::move(command)));
  co_return term_of(std::move(reply), Term::nil());
}

Task<Result<Term>> use_topics(TopicAccess& topics, const std::string& user, const Fence& fence, const Term& request) {
  const std::string topic(request[1].text());
  std::vector<Term> items;
  if (request[0].text() == "log.append") {
    std::vector<TopicAccess::Record> records{{.key = bytes_in(request[3]), .value = bytes_in(request[2])}};
    CO_TRY_STATUS(co_await topics.append(user, topic, std::move(records), fence));
    co_return Term::nil();
  }
  if (request[0].text() == "log.offsets") {
    CO_TRY(const auto partitions, co_await topics.offsets(user, topic));
    for (const auto& [start, end] : partitions)
      items.push_back(
          named({{"partition", count_term(items.size())}, {"first", count_term(start)}, {"next", count_term(end)}}));
    co_return Term::list(std::move(items));
  }
  const int64_t partition = request[2].number(), offset = request[3].number();
  if (partition < 0 || partition > INT32_MAX || offset < 0)
    co_return fail(ErrorCode::invalid_argument, "a partition and an offset count from 0");
  CO_TRY(auto found, co_await topics.read(user, topic, static_cast<int32_t>(partition), offset));
  for (auto& record : found.records)
    items.push_back(named({{"key", bytes_or_nil(std::move(record.key))},
                           {"value", bytes_or_nil(std::move(record.value))},
                           {"time", Term::integer(record.timestamp_ms)},
                           {"offset", count_term(record.offset)}}));
  co_return Term::list({Term::list(std::move(items)), count_term(found.next)});
}

Task<Result<Term>> read_part(FileAccess& files, const std::string& user, const Term& request) {
  if (request[2].number() < 0 || request[3].number() < 0)
    co_return fail(ErrorCode::invalid_argument, "an offset and a size are not negative");
  CO_TRY(const auto reader, co_await files.open(user, Bytes(request[1].text())));
  const uint64_t offset = std::min<uint64_t>(request[2].number(), reader->info().bytes);
  uint64_t size = reader->info().bytes - offset;
  if (request[3].is(Term::Kind::integer)) size = std::min<uint64_t>(size, request[3].number());
  if (size > FileAccess::read_bytes_max)
    co_return fail(ErrorCode::too_large, "files.read returns at most 1 MiB: give an offset and a size");
  CO_TRY(Bytes bytes, co_await reader->read(offset, size));
  co_return Term::binary(std::move(bytes));
}

Task<Result<Term>> use_files(FileAccess& files, const std::string& user, const Fence& fence, const Term& request) {
  const BytesView name = request[0].text();
  const std::string path(request[1].text());
  if (name == "files.read") co_return co_await read_part(files, user, request);
  if (name == "files.list") {
    CO_TRY(const auto page, co_await files.list(user, path, Bytes(request[2].text())));
    std::vector<Term> entries;
    for (const auto& [entry, info] : page.entries)
      entries.push_back(named({{"name", Term::binary(entry)},
                               {"directory", Term::boolean(info.directory)},
                               {"bytes", count_term(info.bytes)}}));
    co_return Term::list({Term::list(std::move(entries)), bytes_or_nil(page.next)});
  }
  if (name == "files.remove") {
    CO_TRY_STATUS(co_await files.remove(user, path, fence));
    co_return Term::nil();
  }
  CO_TRY(const auto writer, co_await files.create(user, path, {.replace = true, .fence = fence}));
  CO_TRY_STATUS(co_await writer->write(Bytes(request[2].text())));
  CO_TRY_STATUS(co_await writer->close());
  co_return Term::nil();
}

bool is_allowed_host(std::string_view allowed, std::string_view host) {
  return std::ranges::any_of(std::views::split(allowed, ','), [&](const auto& part) {
    std::string name = folded(std::string_view(part));
    std::erase(name, ' ');
    return name == "*" || name == folded(host);
  });
}

Result<std::string> other_method_of(std::string_view given) {
  std::string name = in_capitals(given);
  const auto allowed = [](char c) { return (c >= 'A' && c <= 'Z') || c == '-'; };
  if (!name.empty() && name.size() <= method_bytes_max && std::ranges::all_of(name, allowed)) return name;
  return fail(ErrorCode::invalid_argument, "a method is a word such as GET or PATCH");
}

/// The port Random can be predicted, so only the simulator uses it. That is where a node has no path.
Result<Term> random_secret(const ServiceContext& context, int64_t count) {
  if (count < 0 || count > random_bytes_max)
    return fail(ErrorCode::invalid_argument, "crypto.random returns 0 to {} bytes", random_bytes_max);
  Bytes bytes(count, '\0');
  if (context.disk_path.empty())
    std::ranges::generate(bytes, [&] { return static_cast<char>(context.random.next()); });
  else if (RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(count)) != 1)
    return fail(ErrorCode::unavailable, "the machine has no random bytes");
  return Term::binary(std::move(bytes));
}

Task<Result<Term>> request_outside(const ServiceContext& context, const Term& request) {
  CO_TRY(const Url url, parse_url(request[2].text()));
  Network* network = url.tls ? context.outside_tls : context.outside;
  if (network == nullptr || !is_allowed_host(context.settings.text(application_hosts), url.address.host))
    co_return fail(ErrorCode::unauthorized, "requests to {0} are not allowed: see asterism up --application-hosts {0}",
                   url.address.host);
  HttpCall call{.to = url.address,
                .host = url.host,
                .method = HttpMethod::other,
                .target = url.target,
                .body = Bytes(request[4].text()),
                .limit = outside_request_limit,
                .response_bytes_max = lua::string_bytes_max};
  using enum HttpMethod;
  for (const HttpMethod method : {get, head, post, put, delete_, options})
    if (folded(request[1].text()) == folded(asterism::to_string(method))) call.method = method;
  if (call.method == other) {
    CO_TRY(call.other_method, other_method_of(request[1].text()));
  }
  CO_TRY(call.headers, headers_from(request[3]));
  CO_TRY(HttpResponse response, co_await http_call(*network, std::move(call)));
  co_return named({{"status", Term::integer(response.status)},
                   {"headers", headers_term(response.headers)},
                   {"header_values", header_values_term(response.headers)},
                   {"body", Term::binary(std::move(response.body))}});
}

}  // namespace

Task<Result<Term>> perform_effect(const ServiceContext& context, std::string user, Fence fence, Term request) {
  const BytesView name = request[0].text();
  TableAccess* tables = context.neighbours.tables;
  TopicAccess* topics = context.neighbours.topics;
  FileAccess* files = context.neighbours.files;
  KeyAccess* keys = context.neighbours.keys;
  if (name == "crypto.random") co_return random_secret(context, request[1].number());
  if (name == "http.request") co_return co_await request_outside(context, request);
  if (name == "db.query" && tables != nullptr) co_return co_await query_tables(*tables, user, request);
  if (name.starts_with("log.") && topics != nullptr) co_return co_await use_topics(*topics, user, fence, request);
  if (name.starts_with("files.") && files != nullptr) co_return co_await use_files(*files, user, fence, request);
  if (name == "keys.call" && keys != nullptr) co_return co_await call_keys(*keys, user, request);
  co_return fail(ErrorCode::unsupported, "this node does not serve {}", name);
}

}  // namespace asterism::applications
