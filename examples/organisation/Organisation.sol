// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {Governor} from "@openzeppelin/contracts/governance/Governor.sol";
import {TimelockController} from "@openzeppelin/contracts/governance/TimelockController.sol";
import {GovernorCountingSimple} from "@openzeppelin/contracts/governance/extensions/GovernorCountingSimple.sol";
import {GovernorTimelockControl} from "@openzeppelin/contracts/governance/extensions/GovernorTimelockControl.sol";
import {GovernorVotes} from "@openzeppelin/contracts/governance/extensions/GovernorVotes.sol";
import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC20Votes} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Votes.sol";
import {EIP712} from "@openzeppelin/contracts/utils/cryptography/EIP712.sol";

/// A share counts as one vote once its holder has chosen a delegate.
contract Shares is ERC20Votes {
    constructor(address[] memory members, uint256[] memory amounts) ERC20("Shares", "SHARE") EIP712("Shares", "1") {
        for (uint256 i = 0; i < members.length; i++) _mint(members[i], amounts[i]);
    }

    function decimals() public pure override returns (uint8) { return 0; }

    // The token and its governor measure time in seconds instead of blocks (ERC-6372).
    function clock() public view override returns (uint48) { return uint48(block.timestamp); }
    function CLOCK_MODE() public pure override returns (string memory) { return "mode=timestamp"; }
}

/// A proposal succeeds with more votes for it than against it, if the votes for it and the abstentions reach the quorum.
contract Organisation is GovernorCountingSimple, GovernorVotes, GovernorTimelockControl {
    constructor(Shares shares, TimelockController treasury)
        Governor("Organisation") GovernorVotes(shares) GovernorTimelockControl(treasury) {}

    function votingDelay() public pure override returns (uint256) { return 1 days; }
    function votingPeriod() public pure override returns (uint256) { return 7 days; }
    function quorum(uint256) public pure override returns (uint256) { return 30; }

    // Solidity requires an override of each function that two base contracts define.

    function state(uint256 id) public view override(Governor, GovernorTimelockControl) returns (ProposalState) {
        return super.state(id);
    }

    function proposalNeedsQueuing(uint256 id) public view override(Governor, GovernorTimelockControl) returns (bool) {
        return super.proposalNeedsQueuing(id);
    }

    function _queueOperations(uint256 id, address[] memory targets, uint256[] memory values, bytes[] memory calls, bytes32 hash)
        internal override(Governor, GovernorTimelockControl) returns (uint48)
    {
        return super._queueOperations(id, targets, values, calls, hash);
    }

    function _executeOperations(uint256 id, address[] memory targets, uint256[] memory values, bytes[] memory calls, bytes32 hash)
        internal override(Governor, GovernorTimelockControl)
    {
        super._executeOperations(id, targets, values, calls, hash);
    }

    function _cancel(address[] memory targets, uint256[] memory values, bytes[] memory calls, bytes32 hash)
        internal override(Governor, GovernorTimelockControl) returns (uint256)
    {
        return super._cancel(targets, values, calls, hash);
    }

    function _executor() internal view override(Governor, GovernorTimelockControl) returns (address) {
        return super._executor();
    }
}
