using System.Net;
using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Cluster;
using Buoy.Shell.Terminal;

namespace Buoy.Features.Apply;

/// <summary>
/// Asks the daemon for an apply, and prints what it reports. The apply goes on if this process ends. Throws
/// <see cref="CibException"/>.
/// </summary>
internal sealed class ApplyClient(ControlConnection daemon, TextWriter output, TextWriter errors)
{
    /// <summary>The status will name a backend without a server, once the new balancer has reported it.</summary>
    public bool HasDownBackend { get; private set; }

    /// <summary>Puts a question to the operator, and returns the reply. Null without a terminal.</summary>
    public Func<string, string?>? Ask { get; init; }

    public void Run(ApplyRequest request)
    {
        var cib = new LiveCibSource(daemon).Query();
        request = request with
        {
            NeedsConsent = request.NeedsConsent && ClusterProperties.ConfirmsApplies(cib.Root),
            User = Environment.GetEnvironmentVariable("SUDO_USER") ?? Environment.UserName,
            ExpectedAddresses = request.IsForced ? null : ExpectedAddresses(cib),
        };
        var end = Follow(request);
        if (end.MayRetry)
        {
            // A node that has just joined learns of the balancer through its probe.
            daemon.Call(ControlCommand.WaitIdle, null, ("timeout", "60"));
            end = Follow(request);
        }

        while (end.Question is { } question && Ask is not null)
        {
            bool agrees = Ask("Apply this change? [y/N] ")?.Trim().ToLowerInvariant() is "y" or "yes";
            end = agrees ? Follow(request with { Consent = question }) : new("nothing was changed");
        }

        HasDownBackend = end.HasDownBackend;
        if (end.Error is { } error)
        {
            throw new CibException(ControlStatus.Error, TerminalSecrets.ForErrors(error));
        }
    }

    private ApplyEnd Follow(ApplyRequest request)
    {
        var progress = Call(request);
        while (true)
        {
            foreach (var line in progress.Output)
            {
                Print(line);
            }

            if (progress.End is { } end)
            {
                return end;
            }

            progress = Call(new ApplyRequest(request.Resource) { Id = progress.Id });
        }
    }

    private ApplyProgress Call(ApplyRequest request)
    {
        try
        {
            string json =
                daemon.Call(FileCommand.Apply, JsonSerializer.Serialize(request, FileJson.Default.ApplyRequest));
            return JsonSerializer.Deserialize(json, FileJson.Default.ApplyProgress)!;
        }
        catch (CibException e) when (request.Id is not null)
        {
            throw new CibException(ControlStatus.Error, $"the result is not known here: {e.Message}\n"
                + "if the files were loaded, the daemons judge them all the same; buoy revisions shows what serves");
        }
    }

    private void Print(ApplyOutput line)
    {
        if (!line.IsWarning)
        {
            output.Write(TerminalSecrets.ForOutput(line.Text));
            return;
        }

        try
        {
            errors.Write($"WARNING: {TerminalSecrets.ForErrors(line.Text)}\n");
        }
        catch (IOException)
        {
            // A warning that cannot be written must not change the exit status.
        }
    }

    /// <summary>
    /// The addresses that some resource may bring at a failover, and those that the active balancer has bound already.
    /// An old mistake must not block the renewal of a certificate.
    /// </summary>
    private List<string> ExpectedAddresses(CibDocument cib)
    {
        var ring = daemon.Membership();
        var view = new Service.StatusView(cib, DateTimeOffset.Now);
        var managed = from resource in new CibResources(cib.Root).Primitives
                      from parameter in resource.Parameters.SelectMany(static values => values)
                      from word in parameter.Value.Split(' ', '/')
                      where IPAddress.IsValid(word)
                      select $"{IPAddress.Parse(word)}";
        var bound = from node in ring.Evidence ?? []
                    from balancer in node.Balancers
                    where ResourceQueries.NodesOf(view, balancer.Resource).Contains(node.Node)
                    from bind in balancer.Binds ?? []
                    select bind.Address;
        return [.. managed.Except(ring.Members.SelectMany(static m => m.Addresses)).Union(bound)
            .Except([$"{IPAddress.Any}", $"{IPAddress.IPv6Any}"])];
    }
}
