using Buoy.Cib;
using Buoy.Membership.Configuration;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;
using Buoy.Shell.Top;

namespace Buoy.Features.Floor;

/// <summary>Asks this node's daemon for the status, with which most commands end.</summary>
internal static class StatusQuery
{
    /// <summary>
    /// Polls the status until it is good or the time is up, and returns the last one. After a moment it prints what it
    /// waits for to standard error.
    /// </summary>
    public static ServiceSummary AskUntil(int seconds, Func<ServiceSummary, bool> isGood)
    {
        const int PollMs = 250, QuietMs = 2000;
        var clock = System.Diagnostics.Stopwatch.StartNew();
        var reported = new HashSet<string>();
        var summary = Ask();
        for (; !isGood(summary) && clock.Elapsed.TotalSeconds < seconds; summary = Ask())
        {
            string why = summary.Problems is [var first, ..] ? first.Text : summary.Summary;
            if (clock.ElapsedMilliseconds > QuietMs && reported.Add(why))
            {
                Console.Error.WriteLine($"waiting: {why}");
            }

            Thread.Sleep(PollMs);
        }

        return summary;
    }

    public static ServiceSummary Ask()
    {
        try
        {
            return AskWithFacts().Summary;
        }
        catch (CibException e)
        {
            return Unknown(e);
        }
    }

    /// <summary>Throws <see cref="CibException"/> if the daemon cannot be asked.</summary>
    public static (ClusterFacts Facts, ServiceSummary Summary) AskWithFacts(Control.DaemonCall? inProcess = null)
    {
        using var daemon = new ControlConnection(null, TimeSpan.FromSeconds(5)) { InProcess = inProcess };
        var facts = LocalFacts.Ask(daemon);
        return (facts, FaultFindings.Summarize(facts, DateTimeOffset.Now, BalancerState.AskAll(facts.Cib)));
    }

    /// <summary>Returns the status for the case that the daemon could not be asked.</summary>
    public static ServiceSummary Unknown(CibException e) => new(ServiceState.Unknown, ControlConnection.Explain(e))
    {
        Problems = e.Status == Control.ControlStatus.NotConnected && Obstacle() is { } cause ? [cause] : [],
    };

    /// <summary>
    /// Returns why the daemon would not start. Returns null if no reason is found, or this user cannot read
    /// corosync.conf.
    /// </summary>
    private static ServiceProblem? Obstacle()
    {
        const string Label = "ring_configuration";
        try
        {
            if (!Control.ControlPaths.IsPod)
            {
                _ = CorosyncConfig.Load(NodeFiles.Corosync);
            }

            bool isRemoved = !File.Exists(NodeFiles.Key) && File.Exists(NodeFiles.RemovedKey);
            if (!isRemoved)
            {
                return null;
            }

            return new(ServiceState.Unknown, "This node was removed from its cluster.",
                "To join again, run buoy invite on one of its nodes.", Label);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return new(ServiceState.Unknown, $"This machine has no {NodeFiles.Corosync}.",
                "To join a cluster, run buoy invite on one of its nodes. To create a new one: buoy init", Label);
        }
        catch (CorosyncConfigException e)
        {
            return new(ServiceState.Unknown, e.Message, "Correct that file, and then: systemctl start buoy", Label);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
