#include "services/streams/catalog/loops.h"

#include "engine/base/ascii.h"

namespace asterism::streams {

namespace {

/// A sink or a source, with the owner of the view that uses it.
struct UsedPlace {
  const proto::Outside& outside;
  const std::string& user;
};

std::span<const std::string> tables_behind(UsedPlace used, TableNames& names) {
  TableNames::Name name{.user = used.user, .database = used.outside.place(), .table = used.outside.name()};
  if (const auto found = names.known.find(name); found != names.known.end()) return found->second;
  names.unknown.insert(std::move(name));
  return {};
}

bool share_tables(UsedPlace read, UsedPlace written, TableNames& names) {
  if (read.outside.place() != written.outside.place()) return false;
  if (read.outside.name() == written.outside.name() && read.user == written.user) return true;
  const std::span<const std::string> read_tables = tables_behind(read, names),
                                     written_tables = tables_behind(written, names);
  return std::ranges::find_first_of(read_tables, written_tables) != read_tables.end();
}

bool share_keys(const proto::Outside& read, const proto::Outside& written) {
  const auto number_of = [](std::string_view place) {
    return place.substr(std::min(place.find_first_not_of('0'), place.size()));
  };
  if (number_of(read.place()) != number_of(written.place())) return false;
  const std::string literal = read.name().substr(0, read.name().find_first_of("*?[\\"));
  return literal.starts_with(written.name()) || (literal != read.name() && written.name().starts_with(literal));
}

/// Whether the rows that `reader` takes from the source may be among those that `writer` gives its sink. A view reads
/// its files only once, and follows no queue.
bool writes_source(const Relation& writer, const proto::Sink& sink, const Relation& reader, const Entry& source,
                   TableNames& names) {
  if (source.reads_topic()) return sink.topic() == source.definition.source().topic();
  if (!source.reads_outside()) return false;
  const proto::Outside &read = source.definition.source().outside(), &written = sink.outside();
  if (read.service() == proto::Outside::TABLES) return folded(sink.cql_table()) == read.place() + "." + read.name();
  if (!sink.has_outside() || read.service() != written.service()) return false;
  if (read.service() == proto::Outside::KEYS) return share_keys(read, written);
  return read.service() == proto::Outside::DATABASES &&
         share_tables({.outside = read, .user = reader.owner}, {.outside = written, .user = writer.owner}, names);
}

/// The source by which the sink's rows reach the view. Null if there is none.
const Entry* way_back(const Schema& schema, const Relation& view, const proto::Sink& sink, TableNames& names) {
  std::vector<const Relation*> unseen{&view};
  std::set<std::pair<RelationId, std::string_view>> seen;  // each with its reader's owner
  while (!unseen.empty()) {
    const Relation& reader = *unseen.back();
    unseen.pop_back();
    for (const Input& input : reader.plan->inputs) {
      if (!seen.emplace(input.relation, reader.owner).second) continue;
      const Entry& read = *schema.find(input.relation);
      if (read.relation->kind == Relation::Kind::materialized_view) unseen.push_back(read.relation.get());
      if (writes_source(view, sink, reader, read, names)) return &read;
      for (const auto& [id, writer] : schema.entries)
        if (writes_source(*writer->relation, writer->definition.sink(), reader, read, names))
          unseen.push_back(writer->relation.get());
    }
  }
  return nullptr;
}

}  // namespace

SqlStatus check_no_loop(const Schema& schema, const Relation& view, const proto::Sink& sink, TableNames& names) {
  const Entry* source = way_back(schema, view, sink, names);
  if (source == nullptr) return {};
  return sql_error(sqlstate::invalid_parameter_value, "the view would read what it writes to {}, without an end",
                   source->reads_topic() ? "topic " + sink.topic() : source->relation->name);
}

}  // namespace asterism::streams
