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
        prefix_(input.prefix) {}

  Task<SqlResult<Page>> next() override {
    if (opened_ == nullptr) {
      CO_TRY(opened_,
             co_await open_outside(context_, source_->definition.source().outside(), user_of(requester_), columns_));
      CO_TRY_STATUS(check_shape(opened_->shape(), *source_, needed_));
      warn_of_changed_types();
    }
    CO_TRY(FeedPage page, co_await opened_->select(key_texts(), from_));
    const bool is_last = !page.next;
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

  /// The source may have another key than when its table was declared.
  std::vector<std::string> key_texts() const {
    const std::vector<std::string>& key = opened_->shape().key;
    std::vector<std::string> texts;
    for (size_t i = 0; i < std::min(prefix_.size(), key.size()); ++i) {
      const Column& column = source_->relation->columns[source_->relation->lookup_key[i]];
      if (column.name != key[i]) break;
      append_text(column.type, prefix_[i], texts.emplace_back());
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
