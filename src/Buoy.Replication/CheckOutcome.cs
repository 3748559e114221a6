using System.Globalization;
using System.Text;

namespace Buoy.Replication;

/// <summary>The state of a backend by its health checks. Released values never change.</summary>
public enum BackendHealth
{
    /// <summary>A server has just passed a check.</summary>
    Passed = 0,

    /// <summary>Each server has failed its last check.</summary>
    Failing = 1,

    Down = 2,

    /// <summary>This backend and all others are down, but some have been up before.</summary>
    AllDown = 3,

    /// <summary>This backend and all others have been down since the balancer's start.</summary>
    NoneUp = 4,

    /// <summary>Since the balancer's start, its own checks have not yet decided the state of each server.</summary>
    Unchecked = 5,
}

/// <summary>What a balancer reports to its daemon about one backend, in a <see cref="FrameKind.Checks"/>.</summary>
/// <param name="AgeMs">The time since the last check began.</param>
public readonly record struct CheckOutcome(string Backend, BackendHealth Health, long AgeMs)
{
    public static byte[] Write(IEnumerable<CheckOutcome> all) => Encoding.UTF8.GetBytes(string.Concat(
        all.Select(static o => FormattableString.Invariant($"{(int)o.Health} {o.AgeMs} {o.Backend}\n"))));

    public static IEnumerable<CheckOutcome> Read(ReadOnlyMemory<byte> body)
    {
        foreach (string line in Encoding.UTF8.GetString(body.Span).Split('\n'))
        {
            if (line.Split(' ', 3) is [var health, var age, var backend] && Enum.TryParse(health, out BackendHealth h)
                && long.TryParse(age, CultureInfo.InvariantCulture, out long ms))
            {
                yield return new(backend, h, ms);
            }
        }
    }
}
