using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Net;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Service;
using Buoy.Service.Verdicts;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Probes;

/// <summary><c>buoy probe</c>: the requests by which the status and an apply judge the service.</summary>
internal static class ProbeCommand
{
    private const string Example = "https://www.example.com/health";

    /// <summary>
    /// How long to wait for a node that has just joined. It reports within a second that it runs probes.
    /// </summary>
    private const int JoinSeconds = 3;

    /// <summary>A new balancer sends clients to a broken server until its first check, within 2 s.</summary>
    private const int TriesOfNewSite = 4;

    /// <summary>
    /// The first segments of the paths that a Kubernetes API server offers to every authenticated user.
    /// </summary>
    private static readonly string[] KubernetesPaths = ["readyz", "livez", "healthz", "version"];

    public static Command Create() => new("probe", "Says what 'served' means. Every node sends each probe to the "
        + $"floating IP every 10 s. The status reports a failure, and an apply that causes one goes back. {ExitCodes}")
    {
        ListCommand(), AddCommand(), RemoveCommand(),
    };

    /// <summary>
    /// Adds a probe for <c>buoy init</c>, unless the cluster has one for that URL and address. Returns why it was not
    /// added, or null.
    /// </summary>
    public static string? AddUnlessKnown(Probe probe)
    {
        for (int tries = 1; ; tries++)
        {
            using var task = new DailyTask();
            try
            {
                probe = ProbeSettings.Validate(probe);
                task.AwaitIdle();
                if (!task.ReadOverview().Probes.All.Any(p => (p.Url, p.Address) == (probe.Url, probe.Address)))
                {
                    Add(task, probe);
                }

                return null;
            }
            catch (Exception e) when (e is CibException or IOException or FormatException)
            {
                if (tries == TriesOfNewSite)
                {
                    return e.Message.Split('\n')[0];
                }
            }

            Thread.Sleep(1000);
        }
    }

    private static Command ListCommand()
    {
        var json = Json();
        var command = Describe("list", "Lists the probes and their results.", "probe list");
        command.Add(json);
        command.SetAction(p => Run("probe list", task => Print([.. task.ReadOverview().Probes.WholeSummaries],
            p.GetValue(json) ? CommandJson.Default.ListProbeSummary : null, ["URL", "ADDRESS", "EXPECTS", "RESULT"],
            static probe => [probe.Url, probe.Address, probe.Expected, probe.Describe()])));
        return command;
    }

    private static Command AddCommand()
    {
        var url = new Argument<string>("url") { Description = "https://NAME/PATH, http://NAME/PATH or tcp://:PORT" };
        var status = Option<int?>("--status", "CODE", "expect this status (default: the present one, if below 400)");
        status.CustomParser = static result => ParseNumber(result, "--status", "one status, such as 200");
        var text = Option<string?>("--text", "TEXT", "expect this text in the first MiB of the body");
        var ca = Option<string?>("--ca", "FILE", "trust only this PEM file, which every node must have");
        var anyIssuer = Option<bool>("--any-issuer", null, "verify only the certificate's name and dates");
        var insecure = Option<bool>("--insecure", null, "verify neither the chain nor the name");
        var cert = Option<string?>("--cert", "FILE", "present the client certificate and key of this PEM file");
        var timeout = Option<int>("--timeout", "SECONDS", "time limit of a request");
        timeout.DefaultValueFactory = static _ => Probe.DefaultTimeout;
        timeout.CustomParser = static result => ParseNumber(result, "--timeout", "whole seconds, such as 5");
        var address = Option<string?>("--address", "IP", "the floating IP to ask, if there are several");
        var local = Option<bool>("--local", null, "run it only on the node that has the floating IP");
        var command = Describe("add", "Tries a request on every node, and stores it with the status that it got. It "
            + "replaces a probe with the same URL and address.", $"probe add {Example}");
        command.Add(url);
        Array.ForEach<Option>([status, text, ca, anyIssuer, insecure, cert, timeout, address, local], command.Add);
        command.SetAction(p => Run("probe add", task =>
        {
            task.AwaitIdle();
            string wanted = SiteName.InUrl(p.GetValue(url)!);
            string target = ChooseAddress(task.ReadOverview(), wanted, p.GetValue(address));
            Add(task, ProbeSettings.Validate(new(wanted, target, p.GetValue(timeout))
            {
                Status = p.GetValue(status), Text = p.GetValue(text), Ca = FullPath(p.GetValue(ca)),
                Cert = FullPath(p.GetValue(cert)), IsInsecure = p.GetValue(insecure), IsLocal = p.GetValue(local),
                TrustsAnyIssuer = p.GetValue(anyIssuer),
            }));
            task.Finish(settles: false);
        }));
        return command;

        static string? FullPath(string? path) => string.IsNullOrEmpty(path) ? path : Path.GetFullPath(path);
    }

    private static Command RemoveCommand()
    {
        var url = new Argument<string>("url") { Description = "as buoy probe list shows it", HelpName = "url" };
        url.CompletionSources.Add(static _ => Offer(static task => task.ReadOverview().Probes.All.Select(p => p.Url)));
        var address = Option<string?>("--address", "IP", "only the probe of this floating IP");
        var command = Describe("remove", "Removes a probe.", $"probe remove {Example}");
        command.Add(url);
        command.Add(address);
        command.SetAction(p => Run("probe remove", task => Remove(task, p.GetValue(url)!, p.GetValue(address))));
        return command;
    }

    private static Option<T> Option<T>(string name, string? value, string description) =>
        new(name) { Description = description, HelpName = value };

    /// <summary>
    /// Parses a number with a plain error message. That of System.CommandLine would name a .NET type.
    /// </summary>
    private static int ParseNumber(ArgumentResult result, string option, string expected)
    {
        string word = result.Tokens[^1].Value;
        if (!int.TryParse(word, CultureInfo.InvariantCulture, out int number))
        {
            result.AddError($"{option} is '{word}', expected {expected}");
        }

        return number;
    }

    private static string ChooseAddress(ClusterOverview o, string url, string? named)
    {
        if (named is not null)
        {
            return KnownAddresses.Find(o, named)?.Address ?? throw Refusal(KnownAddresses.Unknown(o, named));
        }

        string host = ProbeSettings.ParseUrl(url, "unnamed").IdnHost;
        if (IPAddress.IsValid(host))
        {
            return KnownAddresses.Find(o, host)?.Address ?? throw Refusal($"{KnownAddresses.Unknown(o, host)}. "
                + "A probe always goes to a floating IP; to use this URL there, name one with --address");
        }

        var forClients = o.Model.FloatingIps.Values.Where(ip => !o.Model.IsReturnAddress(ip));
        return forClients.Select(static ip => ip.Address).OfType<string>().ToList() switch
        {
            [] => throw Refusal("the cluster has no floating IP yet; buoy init --address makes the first"),
            [var only] => only,
            var all => throw Refusal($"name the floating IP with --address; the cluster has {string.Join(", ", all)}"),
        };
    }

    private static void Add(DailyTask task, Probe probe)
    {
        var o = task.ReadOverview();
        if (o.Probes.All.Count(other => (other.Url, other.Address) != (probe.Url, probe.Address))
            >= ProbeSettings.MaxProbes)
        {
            throw Refusal($"a cluster has at most {ProbeSettings.MaxProbes} probes; remove one first");
        }

        if (o.Probes.IsPaused(probe))
        {
            throw Refusal("its site is paused, so it was not added; first: buoy site resume");
        }

        // A node that has just joined reports its probes a moment later, and only then can it try this one.
        bool HasSilentNode() => o.Probes.NodesFor(probe).Except(o.Probes.RunnersOf(probe)).Any();
        for (int waited = 0; HasSilentNode() && waited < JoinSeconds; waited++)
        {
            Thread.Sleep(1000);
            o = task.ReadOverview();
        }

        var outcomes = Try(task, o, probe);
        probe = probe with { Status = outcomes[0].Result.Status };
        var draft = new CibDraft(task.ReadOverview());
        draft.Edit(cib => ProbeSettings.Put(cib, probe));
        task.Commit(draft);
        Console.WriteLine($"{probe.Url} passes on {ProbeRound.Nodes(outcomes)}, and from now on expects "
            + $"{probe.Expectation} from {probe.Target}");
        if (probe.Status is >= 300 and < 400)
        {
            Console.WriteLine("A probe follows no redirect, so add one for the page to which this leads.");
        }

        // Run the probe once more, so that the status has its first results.
        _ = ProbeRound.Run(task.Daemon, o, [probe], requests: 1);
    }

    private static List<ProbeOutcome> Try(DailyTask task, ClusterOverview o, Probe probe)
    {
        _ = ProbeRound.Run(task.Daemon, o, [probe], requests: 0);
        var outcomes = ProbeRound.Run(task.Daemon, o, [probe], requests: 1);
        if (outcomes.Count == 0)
        {
            throw Refusal("no node can run it now, so it was not added");
        }

        if (ProbeRound.Failures(outcomes) is [_, ..] failures)
        {
            throw Refusal($"{string.Join('\n', failures)}\nIt was not added. {Hint(o, probe, outcomes)}".TrimEnd());
        }

        var results = outcomes.GroupBy(static outcome => outcome.Result.Got).ToList();
        if (results.Count != 1)
        {
            throw Refusal("the responses differ, so it was not added: "
                + string.Join(", ", results.Select(static same => $"{same.Key} on {ProbeRound.Nodes(same)}")));
        }

        return outcomes;
    }

    private static string Hint(ClusterOverview o, Probe probe, List<ProbeOutcome> outcomes)
    {
        var failed = outcomes.FindAll(static outcome => !outcome.Result.Passed);
        if (failed.Exists(static outcome => outcome.Result.IsOwnFault))
        {
            return probe is { Ca: null, Cert: null } ? "" : ProbeFindings.FilesAdvice;
        }

        var active = o.Probes.NodesFor(probe with { IsLocal = true }).ToList();
        if (active.Count > 0 && !failed.Exists(outcome => active.Contains(outcome.Node)))
        {
            return "If only the active node can reach the floating IP, use --local.";
        }

        return HintFor(probe, failed[0].Result);
    }

    internal static string HintFor(Probe probe, ProbeResult result)
    {
        if (result.IsCertificateFault)
        {
            string issuer = "--ca FILE names a private authority, and --any-issuer trusts any. ";
            return $"{(probe.TrustsAnyIssuer ? "" : issuer)}--insecure verifies nothing.";
        }

        if (result.Status is not { } code || code < 400 || code == probe.Status)
        {
            return "";
        }

        var url = new Uri(probe.Url);
        string intended = $"If that is intended, use --status {code}.";
        bool wantsCredentials = code is 401 or 403 && url.Scheme == "https";
        if (!wantsCredentials)
        {
            return intended;
        }

        const string Certificate = "give a client certificate that it accepts with --cert FILE.";
        if (KubernetesPaths.Contains(url.Segments.ElementAtOrDefault(1)?.TrimEnd('/')))
        {
            return $"A Kubernetes API server sends {code} also while it is not ready, so {Certificate}";
        }

        return $"If the server wants one, {Certificate} A refusal shows nothing of the service behind it. {intended}";
    }

    private static void Remove(DailyTask task, string url, string? named)
    {
        var o = task.ReadOverview();
        string? address = named is null ? null : KnownAddresses.Find(o, named)?.Address ?? named;
        bool HasUrl(Probe probe) => ProbeSettings.NormalUrl(url, probe.Address) == probe.Url
            || ProbeSettings.NormalUrl(SiteName.InUrl(url), probe.Address) == probe.Url;
        bool IsMeant(Probe probe) => HasUrl(probe)
            && (address is null || (IPAddress.TryParse(address, out var ip) && ip.Equals(probe.Target.Address)));
        var meant = o.Probes.All.Where(IsMeant).ToList();
        if (meant.Count == 0)
        {
            throw Refusal($"there is no probe '{url}'{(named is null ? "" : $" for {named}")}; see buoy probe list");
        }

        var draft = new CibDraft(o);
        draft.Edit(cib => ProbeSettings.Remove(cib, meant.Contains));
        task.Commit(draft);
        meant.ForEach(static probe => Console.WriteLine($"the probe {probe.Url} of {probe.Address} is removed"));
        task.Finish(settles: false);
    }
}
