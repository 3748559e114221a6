using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network;

namespace Buoy.Agents.Balancer;

/// <summary>
/// Finds other processes that listen on a balancer's ports. With SO_REUSEPORT the kernel gives them a share of the
/// clients, and no bind fails.
/// </summary>
/// <param name="own">
/// Returns the resource's PIDs, the current process first. It is empty while there is no process, or while one is
/// starting.
/// </param>
/// <param name="copies">Returns the daemon's copies of the listening sockets, if it has them.</param>
internal sealed class ListenerWatch(
    EventLoop loop, Func<int[]> own, Func<IReadOnlyList<int>> copies, Action<string> log) : IDisposable
{
    private const int PeriodMs = 3000, MaxNamed = 3;
    private EventLoop.LoopTimer? _timer;
    private HashSet<uint> _judged = [];
    private bool _isSearching;

    /// <summary>Describes the other processes on the balancer's ports, or is null if there are none.</summary>
    public string? Finding { get; private set; }

    /// <summary>Checks now, and periodically from then on.</summary>
    public void Poll()
    {
        _timer?.Cancel();
        _timer = loop.ScheduleAligned(PeriodMs, Poll);
        if (_isSearching)
        {
            return;
        }

        int[] pids = own();
        if (pids.Length == 0 && Finding is null)
        {
            return;
        }

        Dictionary<uint, ListeningAt> all;
        try
        {
            using var table = new SocketTable();
            all = table.ListenersByInode();
        }
        catch (LinuxException)
        {
            // The daemon is out of descriptors, which is reported elsewhere.
            return;
        }

        if (_judged.SetEquals(all.Keys))
        {
            return;
        }

        if (pids.Length == 0)
        {
            Finding = null;
            _judged = [];
            return;
        }

        // The search runs outside the event loop, because a process may have hundreds of thousands of descriptors.
        HashSet<uint> held = [.. Inodes(copies().Select(static fd => $"/proc/self/fd/{fd}"))];
        _isSearching = true;
        _ = Task.Run(() => Search(all, pids, held)).ContinueWith(search => loop.Post(() =>
        {
            _isSearching = false;
            if (!pids.SequenceEqual(own()))
            {
                return;
            }

            string? found = search.IsFaulted ? null : search.Result;
            if ((search.Exception?.Message ?? found) is { } news && news != Finding)
            {
                log(news);
            }

            Finding = found;
            _judged = [.. all.Keys];
        }), TaskScheduler.Default);
    }

    public void Dispose() => _timer?.Cancel();

    private static string? Search(Dictionary<uint, ListeningAt> all, int[] pids, HashSet<uint> held)
    {
        HashSet<uint> ours = held.Count > 0 ? held : [.. WithWorkers(pids[0]).SelectMany(SocketsOf)];
        var ports = ours.Where(all.ContainsKey).Select(i => all[i]).ToLookup(static at => at.EndPoint.Port);
        var rivals = all.Where(s => !ours.Contains(s.Key)
            && ports[s.Value.EndPoint.Port].Any(at => Covers(at, s.Value) || Covers(s.Value, at))).ToDictionary();
        if (rivals.Count == 0)
        {
            return null;
        }

        List<string> found =
        [
            .. from pid in Numbers(Directory.GetDirectories("/proc").Select(Path.GetFileName))
                   .Except([Environment.ProcessId, .. pids.SelectMany(WithWorkers)])
               let shared = SocketsOf(pid).Where(rivals.ContainsKey).Select(i => rivals[i].EndPoint.Port).ToList()
               where shared.Count > 0
               select $"process {pid} ({DetachedDrain.TextOf($"/proc/{pid}/comm").Trim()}) also listens on port "
                   + string.Join(", ", shared.Distinct().Order().Take(MaxNamed)),
        ];
        return found.Count == 0 ? null : string.Join("; ", found.Take(MaxNamed));
    }

    private static bool Covers(ListeningAt wide, ListeningAt other)
    {
        if (wide.EndPoint.Equals(other.EndPoint))
        {
            return true;
        }

        if (other.EndPoint.AddressFamily != AddressFamily.InterNetwork)
        {
            return wide.EndPoint.Address.Equals(IPAddress.IPv6Any);
        }

        bool isDualStack = wide.EndPoint.Address.Equals(IPAddress.IPv6Any) && !wide.OnlyIPv6;
        return wide.EndPoint.Address.Equals(IPAddress.Any) || isDualStack;
    }

    public static IEnumerable<int> WithWorkers(int pid) => Entries($"/proc/{pid}/task")
        .SelectMany(static task => Numbers(DetachedDrain.TextOf($"{task}/children").Split(' '))).Prepend(pid);

    private static IEnumerable<uint> SocketsOf(int pid) => Inodes(Entries($"/proc/{pid}/fd"));

    private static IEnumerable<uint> Inodes(IEnumerable<string> descriptors) =>
        from descriptor in descriptors
        let target = new FileInfo(descriptor).LinkTarget
        where target?.StartsWith("socket:[", StringComparison.Ordinal) == true
        select uint.Parse(target["socket:[".Length..^1], CultureInfo.InvariantCulture);

    private static IEnumerable<int> Numbers(IEnumerable<string?> words) =>
        words.Select(static w => int.TryParse(w, CultureInfo.InvariantCulture, out int n) ? n : 0).Where(n => n > 0);

    private static string[] Entries(string directory)
    {
        try
        {
            return Directory.GetFileSystemEntries(directory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The process has exited.
            return [];
        }
    }
}
