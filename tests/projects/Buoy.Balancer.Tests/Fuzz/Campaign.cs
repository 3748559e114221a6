using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>Changes inputs at random, and goes on from those that reach something new.</summary>
/// <param name="target">What reads them.</param>
/// <param name="seeds">The file of kept inputs, one a line, in base 64.</param>
/// <param name="random">Decides all.</param>
internal sealed class Campaign(IFuzzTarget target, string seeds, Random random)
{
    private const int Longest = 40_000;

    /// <summary>One input may not take so much processor time: it is an endless loop, or as bad.</summary>
    private static readonly TimeSpan Endless = TimeSpan.FromSeconds(10);
    private static readonly byte[] Edges = [0, 1, 9, 10, 13, 15, 31, 32, 58, 63, 64, 126, 127, 128, 254, 255];
    private readonly List<byte[]> _inputs =
        [.. target.Examples(), .. File.ReadLines(seeds).Select(Convert.FromBase64String)];
    private volatile byte[] _current = [];

    private static TimeSpan Used => Environment.CpuUsage.TotalTime;

    /// <summary>All kept inputs, and so many changed ones.</summary>
    public void Try(int changes)
    {
        foreach (byte[] input in _inputs.Concat(Enumerable.Range(0, changes).Select(_ => Changed())))
        {
            Check(input);
        }
    }

    /// <summary>Goes on for so much processor time. Inputs that take a new branch, or fail, are kept.</summary>
    public void Run(TimeSpan time, string progress)
    {
        var coverage = new Coverage();
        _ = _inputs.RemoveAll(input => !Reaches(input, coverage));
        Assert.True(coverage.Branches > 0, "the code is not instrumented: fuzz.sh does that");
        using var watch = Watch();
        using var last = File.OpenHandle(Path.ChangeExtension(progress, ".input"), FileMode.Create, FileAccess.Write);
        long tried = 0;
        for (var begun = Used; Used - begun < time;)
        {
            for (int i = 0; i < 2000; i++, tried++)
            {
                Step(coverage, last);
            }

            File.WriteAllText(progress, $"{(Used - begun).TotalMinutes:f1} CPU minutes, {tried} inputs, "
                + $"{coverage.Branches} branches, {Environment.WorkingSet >> 20} MB\n");
        }
    }

    private void Step(Coverage coverage, SafeFileHandle last)
    {
        int before = coverage.Branches;
        byte[] input = _current = Changed();
        // A protected page ends the process at once. fuzz.sh then takes the input from this file's first line.
        RandomAccess.Write(last, Encoding.ASCII.GetBytes(Convert.ToBase64String(input) + "\n"), 0);
        bool failed = true;
        try
        {
            if (Reaches(input, coverage))
            {
                _inputs.Add(input);
            }

            failed = false;
        }
        finally
        {
            if (failed || coverage.Branches > before)
            {
                Keep(input);
            }
        }
    }

    private Timer Watch()
    {
        var (input, since) = (_current, Used);
        return new Timer(_ =>
        {
            if (input != _current)
            {
                (input, since) = (_current, Used);
            }
            else if (Used - since > Endless)
            {
                Keep(input);
                Environment.FailFast($"the last input of {seeds} has no end");
            }
        }, null, 5000, 5000);
    }

    private void Keep(byte[] input) => File.AppendAllLines(seeds, [Convert.ToBase64String(input)]);

    private bool Reaches(byte[] input, Coverage coverage)
    {
        Coverage.Begin();
        Check(input);
        return coverage.IsNew();
    }

    private void Check(byte[] input)
    {
        try
        {
            target.Check(input);
        }
        catch (Exception e)
        {
            throw new InvalidDataException($"input {Convert.ToBase64String(input)}", e);
        }
        finally
        {
            Guarded.FreeAll();
        }
    }

    /// <summary>The shorter of two: short ones are quick, and a change hits what counts.</summary>
    private byte[] Any() =>
        new[] { random.Next(_inputs.Count), random.Next(_inputs.Count) }.Select(i => _inputs[i]).MinBy(i => i.Length)!;

    private byte[] Changed()
    {
        byte[] input = Any();
        for (int n = 1 << random.Next(3); n > 0; n--)
        {
            input = input.Length == 0 || random.Next(3) == 0 ? target.Grow(input, random) : Damaged(input);
        }

        return input[..Math.Min(input.Length, Longest)];
    }

    private byte[] Damaged(byte[] input)
    {
        int at = random.Next(input.Length), end = Math.Min(input.Length, at + 1 + random.Next(32));
        byte[] other = Any();
        return random.Next(8) switch
        {
            0 => With(input[at] ^ (1 << random.Next(8))),
            1 => With(Edges[random.Next(Edges.Length)]),
            2 => With(input[at] + random.Next(-4, 5)),
            3 => With(random.Next(256)),
            4 => [.. input[..at], .. input[end..]],
            5 => [.. input[..end], .. input[at..]],
            6 => input[..end],
            _ => [.. input[..at], .. other[random.Next(other.Length)..]],
        };

        byte[] With(int value) => [.. input[..at], (byte)value, .. input[(at + 1)..]];
    }
}
