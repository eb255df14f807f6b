// The RowReader of another service's rows.
#include "engine/runtime/compute.h"
#include "services/streams/database/readers.h"
#include "services/streams/source/feed_decoder.h"
#include "services/streams/source/outside.h"
#include "services/streams/types/formats.h"

namespace asterism::streams {

namespace {

class OutsideReader final : public RowReader {
 public:
  OutsideReader(const ServiceContext& context, const Requester& requester, std::shared_ptr<const Entry> source,
                const Input& input)
      : context_(context),
        requester_(requester),
        source_(std::move(source)),
        yields_errors_(input.part == Input::Part::errors),
        needed_(yields_errors_ ? declared() : input.needed),
        columns_(columns_to_read(*source_->relation, needed_)),
        prefix_(input.prefix),
        among_(input.among) {}

  Task<SqlResult<Page>> next() override {
    if (opened_ == nullptr) {
      CO_TRY(opened_,
             co_await open_outside(context_, source_->definition.source().outside(), user_of(requester_), columns_));
      CO_TRY_STATUS(check_shape(opened_->shape(), *source_, needed_));
      warn_of_changed_types();
      // Several reads of a database would not share a snapshot.
      const bool is_cql = source_->definition.source().outside().service() == proto::Outside::TABLES;
      if (!is_cql || (!among_.empty() && key_texts().size() <= prefix_.size())) among_.clear();
    }
    CO_TRY(FeedPage page, co_await opened_->select(key_texts(), from_));
    bool is_last = !page.next;
    from_ = page.next.value_or("");
    size_t count = 0;
    for (const FeedPiece& piece : page.pieces) count += piece.rows.size();
    auto decode = [source = source_, needed = needed_, columns = columns_,
                   owned = std::move(page)]() -> Result<Decoded> {
      FeedDecoder decoder(*source, needed, columns);
      Decoded decoded;
      for (const FeedPiece& piece : owned.pieces) {
        for (const FeedRow& given : piece.rows) {
          std::expected<Row, Row> row = decoder.decode(given);
          (row ? decoded.rows : decoded.errors).push_back({.row = std::move(row ? *row : row.error())});
        }
      }
      return decoded;
    };
    CO_TRY(Decoded decoded,
           co_await run_computation(context_.compute, static_cast<int64_t>(count) * 2us, std::move(decode)));
    bad_rows_ += decoded.errors.size();
    if (!among_.empty()) is_last = keep_looked_up(decoded.rows, is_last);
    if (is_last && bad_rows_ > 0 && !yields_errors_) warn();
    co_return Page{.rows = std::move(yields_errors_ ? decoded.errors : decoded.rows), .is_last = is_last};
  }

 private:
  struct Decoded {
    Changes rows, errors;
  };

  std::vector<bool> declared() const {
    std::vector<bool> needed;
    for (const Column& column : source_->relation->columns) needed.push_back(!column.is_hidden);
    return needed;
  }

  /// Keeps the rows of the value that is being looked up, and returns whether they are the last of all.
  bool keep_looked_up(Changes& rows, bool ends_selection) {
    const uint32_t column = source_->relation->lookup_key[prefix_.size()];
    const size_t others = std::erase_if(rows, [&](const Change& change) {
      const std::weak_ordering order = compare(change.row[column], among_[looked_up_]);
      return scans_rest_ ? order < 0 : order != 0;
    });
    has_scanned_ |= others > 0;
    if (!ends_selection) return false;
    if (scans_rest_ || ++looked_up_ == among_.size()) return true;
    scans_rest_ = has_scanned_;
    return false;
  }

  /// The source may have another key than when its table was declared.
  std::vector<std::string> key_texts() const {
    const std::vector<std::string>& key = opened_->shape().key;
    Row values = prefix_;
    if (!among_.empty() && !scans_rest_) values.push_back(among_[looked_up_]);
    std::vector<std::string> texts;
    for (size_t i = 0; i < std::min(values.size(), key.size()); ++i) {
      const Column& column = source_->relation->columns[source_->relation->lookup_key[i]];
      if (column.name != key[i]) break;
      append_text(column.type, values[i], texts.emplace_back());
    }
    return texts;
  }

  /// The statement was checked against the origins that the table has stored.
  void warn_of_changed_types() const {
    const Relation& table = *source_->relation;
    std::string warning = changed_types(opened_->shape(), table, needed_);
    for (const auto& [place, origin] : origins_in(opened_->shape(), table))
      if (!table.knows_origins && needed_[place] && !origin.keeps_order)
        warning =
            fmt::format("column {} is compared as text, unlike in its source; create the table again", origin.column);
    if (!warning.empty()) requester_.notify(SqlError(sqlstate::warning, std::move(warning)));
  }

  void warn() const {
    const std::string& name = source_->relation->name;
    SqlError warning(sqlstate::warning,
                     fmt::format("rows that do not fit table {} and are left out: {}", name, bad_rows_));
    warning.hint = fmt::format("SELECT * FROM errors({}) shows them.", name);
    requester_.notify(warning);
  }

  const ServiceContext& context_;
  const Requester& requester_;
  const std::shared_ptr<const Entry> source_;
  const bool yields_errors_;
  const std::vector<bool> needed_;
  const std::vector<std::string> columns_;
  const Row prefix_;
  Row among_;
  size_t looked_up_ = 0;  // of among_
  /// A value that names no partition has made the source scan. One further scan then serves all other values.
  bool has_scanned_ = false, scans_rest_ = false;
  std::unique_ptr<FeedSource> opened_;
  Bytes from_;
  uint64_t bad_rows_ = 0;
};

}  // namespace

std::unique_ptr<RowReader> outside_reader(const ServiceContext& context, const Requester& requester,
                                          std::shared_ptr<const Entry> source, const Input& input) {
  return std::make_unique<OutsideReader>(context, requester, std::move(source), input);
}

}  // namespace asterism::streams
