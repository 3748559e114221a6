using Buoy.Lab.Pattern;

namespace Buoy.Lab.Failover;

/// <summary>What one round of a story showed.</summary>
/// <param name="Seen">By the clients.</param>
/// <param name="Owners">By the third host.</param>
internal sealed record Round(PatternFigures Seen, OwnersSeen Owners)
{
    /// <summary>By the clients in as much time without a move; null: not measured.</summary>
    public PatternFigures? Quiet { get; init; }

    /// <summary>From what happened until the other node answered for the address, or all clients were connected again,
    /// ms.</summary>
    public double? BackMs { get; init; }
}

/// <summary>A story of <c>./buoy bench move</c> or <c>./buoy bench guard</c>.</summary>
/// <param name="Name">Its word on the command line.</param>
/// <param name="What">What happens, for the list and the table.</param>
/// <param name="Play">Plays so many rounds in a world of its own.</param>
internal sealed record Story(string Name, string What, Func<Stage, IEnumerable<Round>> Play)
{
    /// <summary>New connections may fail: a machine is lost.</summary>
    public bool MayFail { get; init; }

    /// <summary>Long-lived connections may end: what served them is lost.</summary>
    public bool MayEnd { get; init; }

    /// <summary>Has this round lost or doubled anything that it must not?</summary>
    public bool IsBroken(Round r) => r.Owners.Dual > 0 || r.Seen.Wrong > 0 || (!MayFail && r.Seen.Failed > 0)
        || (!MayEnd && r.Seen.Ended > 0);
}

/// <summary>Where a story is played.</summary>
/// <param name="Program">The program under test.</param>
/// <param name="Rounds">How often.</param>
/// <param name="Log">Takes a line of what is found wrong.</param>
/// <param name="Cancel">Ends it, and its world with it.</param>
internal sealed record Stage(string Program, int Rounds, Action<string> Log, CancellationToken Cancel);
