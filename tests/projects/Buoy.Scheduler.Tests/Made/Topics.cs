using Buoy.Scheduler.Model;
using Buoy.Scheduler.Placement;
using Buoy.Scheduler.Tests.Generated;

namespace Buoy.Scheduler.Tests.Made;

/// <summary>
/// What a made-up cluster is about: a few things at a time, so that a difference points at one of them.
/// </summary>
internal sealed class Topics(Dice dice)
{
    /// <summary>Remote nodes, guest nodes and bundles.</summary>
    public bool Remotes { get; } = dice.Chance(30);
    public bool Fencing { get; } = dice.Chance(35);
    public bool NoQuorum { get; } = dice.Chance(8);
    public bool Options { get; } = dice.Chance(15);
    public bool NodeStates { get; } = dice.Chance(40);
    public bool Strategy { get; } = dice.Chance(10);
    public bool Health { get; } = dice.Chance(4);
    public bool Rules { get; } = dice.Chance(15);
    public bool Tickets { get; } = dice.Chance(6);
    public bool Failures { get; } = dice.Chance(45);
    public bool OnFail { get; } = dice.Chance(30);
    public bool Pending { get; } = dice.Chance(10);
    public bool Unprobed { get; } = dice.Chance(15);
    public bool Removed { get; } = dice.Chance(6);
    public bool Changes { get; } = dice.Chance(12);
    public bool Migration { get; } = dice.Chance(20);
    public bool Multiple { get; } = dice.Chance(6);
    public bool Priorities { get; } = dice.Chance(15);
    public bool Meta { get; } = dice.Chance(25);
    public bool Targets { get; } = dice.Chance(25);
    public bool Notify { get; } = dice.Chance(20);
    public bool Sets { get; } = dice.Chance(15);
    public bool Roles { get; } = dice.Chance(50);
    public bool Finite { get; } = dice.Chance(30);
    public bool Templates { get; } = dice.Chance(5);
}
