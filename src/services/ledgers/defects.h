// Planted bugs of ledgers.
#pragma once

#include "engine/base/defects.h"

namespace asterism::defect {

/// A transaction is answered before the chain has it.
inline constexpr Defect answer_unreplicated{"answer_unreplicated"};
/// What was not answered in time is proposed as another command.
inline constexpr Defect pay_again{"pay_again"};
/// Questions about the chain go to any replica, however late it is.
inline constexpr Defect ask_own_replica{"ask_own_replica"};
/// A reorganisation forgets the transactions of the blocks that it undoes.
inline constexpr Defect forget_undone_payments{"forget_undone_payments"};
/// A reorganisation keeps outputs that the undone blocks created.
inline constexpr Defect keep_undone_outputs{"keep_undone_outputs"};
/// A block may create as many coins as its miner likes.
inline constexpr Defect accept_any_reward{"accept_any_reward"};

inline constexpr Defect of_ledgers[] = {answer_unreplicated,    pay_again,           ask_own_replica,
                                        forget_undone_payments, keep_undone_outputs, accept_any_reward};

}  // namespace asterism::defect
