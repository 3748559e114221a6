using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;

namespace Buoy.Tests;

/// <summary>
/// Hosts on one segment, each a network namespace with a thread that works in it: for what takes more than one kernel.
/// The test's own namespace has the bridge, and is a host itself (10.9.0.30, fd09::30).
/// </summary>
internal static partial class Segment
{
    private static int s_cards;

    /// <summary>Runs the test in a namespace with the bridge br0.</summary>
    public static void Run(Action body) => NetNamespace.Run(() =>
    {
        NetNamespace.Ip("link add br0 type bridge mcast_snooping 0");
        NetNamespace.Ip("link set br0 up");
        NetNamespace.Ip("addr add 10.9.0.30/24 dev br0");
        NetNamespace.Ip("addr add fd09::30/64 dev br0 nodad");
        // The pair of single-host tests would have the same network.
        NetNamespace.Ip("link del v0");
        if (NextCard(gettid()) is { } card)
        {
            NetNamespace.Ip($"link set {card} master br0 up");
        }

        body();
    });

    /// <summary>
    /// BUOY_CARDS names network cards that share a segment (of a virtual machine, say): the hosts get these instead of
    /// pairs of the kernel's own. The next one, moved to a thread's namespace; null: none are named.
    /// </summary>
    public static string? NextCard(int thread)
    {
        string[] cards = Environment.GetEnvironmentVariable("BUOY_CARDS")?.Split(',') ?? [];
        if (s_cards == cards.Length)
        {
            return null;
        }

        string card = cards[s_cards++];
        string space = thread.ToString(CultureInfo.InvariantCulture);
        string[] move = ["-t", "1", "-n", "ip", "link", "set", card, "netns", space];
        var (rc, output) = NetNamespace.Program(SharedData.RequireProgram("nsenter"), move, []);
        Assert.True(rc == 0, output);
        return card;
    }

    [LibraryImport("libc")]
    internal static partial int gettid();
}

/// <summary>A host on the segment: eth0 with 10.9.0.N and fd09::N.</summary>
internal sealed partial class SegmentHost : IDisposable
{
    private readonly BlockingCollection<Action> _work = [];
    private readonly Thread _thread;

    public SegmentHost(int number)
    {
        using var ready = new ManualResetEventSlim();
        int thread = 0;
        _thread = new Thread(() =>
        {
            Assert.Equal(0, unshare(0x40000000));
            thread = Segment.gettid();
            ready.Set();
            foreach (var work in _work.GetConsumingEnumerable())
            {
                work();
            }
        }) { IsBackground = true };
        _thread.Start();
        ready.Wait();
        string? card = Segment.NextCard(thread);
        if (card is null)
        {
            string port = string.Create(CultureInfo.InvariantCulture, $"p{number}");
            NetNamespace.Ip($"link add {port} type veth peer name eth0 netns {thread}");
            NetNamespace.Ip($"link set {port} master br0 up");
        }

        Do(() =>
        {
            NetNamespace.Ip("link set lo up");
            if (card is not null)
            {
                NetNamespace.Ip($"link set {card} name eth0");
            }

            NetNamespace.Ip("link set eth0 up");
            NetNamespace.Ip($"addr add 10.9.0.{number}/24 dev eth0");
            NetNamespace.Ip($"addr add fd09::{number}/64 dev eth0 nodad");
        });
    }

    /// <summary>Does something in this host and waits for its end.</summary>
    public void Do(Action action) => Do(() =>
    {
        action();
        return 0;
    });

    /// <summary>The same with a result.</summary>
    public T Do<T>(Func<T> action)
    {
        using var done = new ManualResetEventSlim();
        ExceptionDispatchInfo? failure = null;
        T result = default!;
        _work.Add(() =>
        {
            try
            {
                result = action();
            }
            catch (Exception e)
            {
                failure = ExceptionDispatchInfo.Capture(e);
            }

            done.Set();
        });
        done.Wait();
        failure?.Throw();
        return result;
    }

    public void Dispose()
    {
        _work.CompleteAdding();
        _thread.Join();
        _work.Dispose();
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int unshare(int flags);
}
