#include "datastore/cql/selection_value.h"

#include <algorithm>

namespace asterism::cql {

namespace {

class SelectionValues {
 public:
  SelectionValues(const RowValues& row, const std::vector<MaybeBytes>& aggregates, const Bindings& bindings)
      : row_(row), aggregates_(aggregates), bindings_{bindings.values, bindings.functions, arena_} {}

  Answer<MaybeBytes> of(const Selection& selection) {
    TRY(MaybeBytes value, compute(selection));
    TRY_STATUS(bindings_.functions.charge(value ? value->size() : 0));
    return value;
  }

 private:
  Answer<MaybeBytes> compute(const Selection& selection) {
    switch (selection.kind) {
      case Selection::Kind::column:
        return MaybeBytes(row_.value_of(*selection.column));
      case Selection::Kind::constant: {
        TRY(const wire::Value value, selection.constant.evaluate(bindings_));
        return value.kind == wire::Value::Kind::value ? MaybeBytes(value.bytes) : std::nullopt;
      }
      case Selection::Kind::function:
        return call(selection);
      case Selection::Kind::writetime:
      case Selection::Kind::ttl:
        return stamp(selection);
      case Selection::Kind::element:
        return part(selection);
      case Selection::Kind::aggregate:
        return aggregates_.at(selection.aggregate);
    }
    return std::nullopt;
  }

  Answer<MaybeBytes> call(const Selection& selection) {
    std::vector<MaybeBytes> values;
    for (const Selection& argument : selection.arguments) {
      TRY(MaybeBytes value, of(argument));
      values.push_back(std::move(value));
    }
    const std::vector<MaybeView> views(values.begin(), values.end());
    return selection.function->call(bindings_.functions, views);
  }

  Answer<MaybeBytes> stamp(const Selection& selection) {
    const Stamp stamp = row_.stamp_of(*selection.column);
    if (selection.kind == Selection::Kind::ttl) return stamp.ttl_s.transform(int_value);
    return stamp.timestamp_us.transform(long_value);
  }

  Answer<MaybeBytes> part(const Selection& selection) {
    const Selection& collection = selection.arguments[0];
    TRY(const MaybeBytes value, of(collection));
    TRY(const wire::Value key, selection.constant.evaluate(bindings_));
    if (key.kind == wire::Value::Kind::unset) return invalid("Invalid unset value for {}", selection.constant.what);
    if (!value || key.kind != wire::Value::Kind::value) return std::nullopt;
    const auto items = split_collection(collection.type, *value);
    const size_t width = collection.type.arguments().size();
    for (size_t i = 0; i + width <= items.size(); i += width) {
      if (items[i] && compare(collection.type.key(), *items[i], key.bytes) == 0)
        return MaybeBytes(items[i + width - 1]);
    }
    return std::nullopt;
  }

  const RowValues& row_;
  const std::vector<MaybeBytes>& aggregates_;
  Arena arena_;  // not the statement's, which would grow with every row
  Bindings bindings_;
};

}  // namespace

Answer<MaybeBytes> evaluate(const Selection& selection, const RowValues& row, const std::vector<MaybeBytes>& aggregates,
                            const Bindings& bindings) {
  return SelectionValues(row, aggregates, bindings).of(selection);
}

}  // namespace asterism::cql
