// The commands and questions about pieces, which every group that owns pieces applies and answers alike. Pure.
#pragma once

#include "services/files/names.h"
#include "services/files/names_steps.pb.h"
#include "services/files/piece_places.h"

namespace asterism {

class PieceRecords {
 public:
  /// Both arguments must outlive this object. `names` knows which pieces are released.
  PieceRecords(Names& names, PiecePlaces& places) : names_(names), places_(places) {}

  const PiecePlaces& places() const { return places_; }
  Result<std::vector<Names::Piece>> released(size_t max) const { return names_.released(max); }
  Result<bool> is_released(uint64_t piece) const { return names_.is_released(piece); }

  /// Applies the commands `forget`, `lost`, `copied`, `recode` and `wish_coding`.
  Status take(const files::proto::Step& step);
  /// Answers the questions `locate`, `held`, `lost` and `stranded`.
  Status answer(const files::proto::Question& question, files::proto::Answer& out) const;

  Status put_place(const files::proto::Piece& piece);
  /// Fills `piece` with the places of the piece and its fragments. An unknown piece has no wanted copies.
  Status locate(uint64_t id, files::proto::Piece& piece) const;
  /// Adds the content's extents to `out`, with the places of their pieces.
  Status add_extents(const Content& content, files::proto::Answer& out) const;

 private:
  Status forget(const files::proto::Step::Forget& forgotten);
  Status recode(const files::proto::Step::Recode& step);
  Status list_held(const files::proto::Question::Held& question, files::proto::Answer& out) const;
  Status find_lost(const files::proto::Question::Lost& question, files::proto::Answer& out) const;
  Status find_stranded(const files::proto::Question::Stranded& question, files::proto::Answer& out) const;

  Names& names_;
  PiecePlaces& places_;
};

}  // namespace asterism
