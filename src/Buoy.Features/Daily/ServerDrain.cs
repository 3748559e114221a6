using System.Diagnostics;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Daily;

/// <summary>
/// Frees a server of its clients: it drains, and then goes into maintenance. The drain comes first because maintenance
/// ends the sessions of a server with <c>on-marked-down shutdown-sessions</c>.
/// </summary>
/// <param name="seconds">The time limit of both steps together.</param>
internal sealed class ServerDrain(ServerControl servers, string server, bool isExact, int seconds)
{
    /// <summary>Clients that stick to a server come for as long as it drains, so they get only this time.</summary>
    private const int StickySeconds = 5;

    /// <summary>The daemons gather commands. Two in one batch would give the stored state a late stamp.</summary>
    private const int SettleMs = 250;

    private readonly Stopwatch _clock = Stopwatch.StartNew();

    /// <summary>It is called with the lines that have just got a state.</summary>
    public Action<string[]>? OnSet { get; init; }

    /// <summary>It is called during the waits, and ends them by throwing.</summary>
    public Action? Guard { get; init; }

    public void Run()
    {
        // A drain would end a maintenance, and bring back the clients that stick to the server.
        if (servers.List(server).Exists(static s => s.State != "MAINT"))
        {
            AwaitDrain(Set("drain"));
        }

        string[] lines = Set("maint");
        Wait(() => Busy(Look(lines)));
    }

    private static string? Busy(List<ListedServer> lines) => lines.Find(static s => s.Connections > 0) is { } busy
        ? $"{busy.Connections} connections of {busy.Name} to end"
        : null;

    private string[] Set(string state)
    {
        var order = new ServerStateRequest([server], state, isExact, IsForced: true);
        var plan = ServerPlan.Of(order, servers.List(), servers.Held());
        var lines = servers.Set(order, plan);
        OnSet?.Invoke(plan.Changed);
        return [.. lines.Select(static s => s.Name)];
    }

    private void AwaitDrain(string[] names)
    {
        Thread.Sleep(SettleMs);
        long arrivals = Look(names).Sum(static s => s.Arrivals);
        Wait(() =>
        {
            var lines = Look(names);
            bool isSticky = lines.Sum(static s => s.Arrivals) != arrivals;
            if (isSticky && _clock.Elapsed.TotalSeconds >= Math.Min(StickySeconds, seconds / 2.0))
            {
                Console.WriteLine($"the clients that stick to {server} now go to other servers");
                return null;
            }

            return Busy(lines);
        });
    }

    private List<ListedServer> Look(string[] names)
    {
        Guard?.Invoke();
        var lines = servers.List(names);
        if (lines.Find(ServerPlan.IsUp) is { } up)
        {
            throw Refusal($"{up.Name} gets clients again, after a reload or another command");
        }

        return lines;
    }

    private void Wait(Func<string?> pending) => Await(pending, Math.Max(0, seconds - (int)_clock.Elapsed.TotalSeconds));
}
