using System.Globalization;
using System.Text;

namespace Buoy.Replication;

/// <summary>Released values never change.</summary>
public enum BackendHealth
{
    /// <summary>A server has just passed a check.</summary>
    Passed = 0,

    /// <summary>Each server has failed its last check.</summary>
    Failing = 1,

    Down = 2,

    /// <summary>So is every other backend, and it was not always so.</summary>
    AllDown = 3,

    /// <summary>So is every other backend, since the balancer's start.</summary>
    NoneUp = 4,

    /// <summary>Since the balancer's start, its own checks have not yet decided the state of each server.</summary>
    Unchecked = 5,
}

/// <summary>What a balancer tells its daemon of one backend, in a <see cref="FrameKind.Checks"/>.</summary>
/// <param name="AgeMs">Since the last check began.</param>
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
