using System.CommandLine;
using System.Text.Json;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Loading;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Membership.Configuration;
using Buoy.Service;
using Buoy.Service.Verdicts;
using Buoy.Shell;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Check;

/// <summary>
/// <c>buoy check</c>: reads haproxy.cfg, corosync.conf and the resources as the daemons would, predicts how long each
/// kind of failure would affect clients, and warns of risky settings.
/// </summary>
internal static class CheckCommand
{
    /// <summary>
    /// The command exits with 1 if a file is invalid or a node cannot run a resource, and otherwise with 0.
    /// </summary>
    public static Command Create()
    {
        var directory = new Option<string?>("--files", "-d")
        {
            Description = "directory with haproxy.cfg, corosync.conf and cluster.crm (default: this machine's, and the "
                + "running cluster's resources)",
            HelpName = "DIR",
        };
        var upgrade = new Option<bool>("--upgrade")
        {
            Description = "only check that this program accepts the files of the services that run on this machine",
        };
        var json = new Option<bool>("--json") { Description = "print the result as JSON" };
        var root = new Command("check",
            "Predicts the outage that each failure causes with these files, and warns of risky settings.")
        {
            directory, upgrade, json,
        };
        root.SetAction(p =>
        {
            var io = p.InvocationConfiguration;
            var report = new CheckReport();
            using var messages = new StringWriter();
            var (output, error) = p.GetValue(json) ? (TextWriter.Null, messages) : (io.Output, io.Error);
            int status =
                p.GetValue(upgrade) ? UpgradeCheck.Run(error) : Check(p.GetValue(directory), output, error, report);
            if (p.GetValue(json))
            {
                report.Passed = status == 0;
                report.Messages.AddRange($"{messages}".Split('\n', StringSplitOptions.RemoveEmptyEntries));
                io.Output.WriteLine(JsonSerializer.Serialize(report, CheckJson.Default.CheckReport));
            }

            return status;
        });
        return root;
    }

    /// <summary>Returns the messages with which a check refuses a balancer's files, or none.</summary>
    public static string[] ErrorsOfBalancer(List<string> files)
    {
        using var messages = new StringWriter();
        bool isValid = LoadBalancerConfig(files, messages) is not null;
        return isValid ? [] : $"{messages}".Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    private static int Check(string? directory, TextWriter output, TextWriter error, CheckReport report)
    {
        string In(string name, string otherwise) => directory is null ? otherwise : Path.Combine(directory, name);
        var ring = LoadCorosyncConfig(In("corosync.conf", CorosyncConfig.DefaultPath), error);
        var cib = directory is null ? LiveCib(error) : CibOf(Path.Combine(directory, "cluster.crm"), error);

        // A pair may have no balancer and only move an address for another service, as many former keepalived setups
        // do.
        var resources = cib is null ? null : new CibResources(cib.Root).Primitives;
        var configured = directory is null ? resources?.FirstOrDefault(static p => p.IsBalancer) : null;
        var files = configured is null
            ? [In("haproxy.cfg", NodeFiles.Balancer)] : ServiceModel.FilesOf(configured);
        bool hasBalancer = File.Exists(files[0]) || resources?.Any(static p => p.Type == "haproxy") != false;
        var balancer = hasBalancer ? LoadBalancerConfig(files, error) : null;
        if (balancer is null && ring is null && cib is null)
        {
            return 1;
        }

        var daemon = directory is null ? SpliceWarnings.AskDaemon() : null;
        if (cib is not null && FaultFindings.SchedulerFailure(
            daemon, () => Scheduler.Scheduler.Compute(cib.Root, DateTimeOffset.Now, Linux.PosixRegex.Match)) is { } why)
        {
            error.WriteLine($"buoy check: the scheduler fails on this configuration, so nothing fails over: {why}");
            return 1;
        }

        ClusterOverview? overview = null;
        if (daemon is not null && cib is not null)
        {
            overview = new ClusterOverview(
                new(daemon, cib, [], [], [], LocalFacts.Readers) { IsPod = ControlPaths.IsPod }, DateTimeOffset.Now);
        }

        var facts = new CheckedFiles(balancer, ring, cib);
        if (directory is null)
        {
            facts = facts with { Published = PublishedPorts.OfThisNode(facts) };
        }

        output.WriteLine("What a client notices, at worst");
        foreach (var (what, text) in DetectionTimes.Of(facts))
        {
            output.WriteLine($"  {what,-34} {text}");
            report.Outages.Add(new(what.Trim(), text));
        }

        foreach (var takeover in SlowTakeovers.Delayed(daemon))
        {
            output.WriteLine($"  {$"at present, {takeover.Resource}",-34} "
                + $"{SlowTakeovers.Wait(takeover)}: {takeover.Obstacle}");
        }

        List<ConfigWarning> warnings = [.. ConfigWarnings.Of(facts), .. ServiceWarnings.Of(facts),
            .. SpliceWarnings.Of(facts, daemon)];
        if (cib is not null && AllActive.Of(cib.Root) is { } layout)
        {
            PrintActiveNodes(output, overview?.Active ?? []);
            var limits = balancer is null ? null : NodeLimits.Load(files);
            limits?.Print(output);
            warnings.AddRange(limits?.Warnings(layout) ?? []);
        }

        if (cib is not null && RouterRequirements.ApplyTo(cib))
        {
            output.WriteLine($"\n{RouterRequirements.Text}");
        }

        output.WriteLine();
        output.WriteLine(warnings.Count == 0 ? "No warnings." : "Warnings");
        foreach (var warning in warnings)
        {
            output.WriteLine($"  {warning.Place}: {warning.Text}");
            output.WriteLine($"      {warning.Advice}");
        }

        var unready = directory is null && cib is not null
            ? Buoy.Shell.Status.ReadinessSection.Lines(cib).ToList() : [];
        if (unready.Count > 0)
        {
            output.WriteLine();
            output.WriteLine("Nodes that are not ready for a failover");
            unready.ForEach(l => output.WriteLine($"  {l}"));
        }

        List<string> differing = [];
        if (directory is null && cib is not null)
        {
            differing = Buoy.Shell.Status.SharingSection.Lines(daemon, new StatusView(cib, DateTimeOffset.Now));
        }

        if (differing.Count > 0)
        {
            output.WriteLine();
            output.WriteLine("The nodes differ (buoy diff shows how; buoy apply makes their files the same)");
            differing.ForEach(l => output.WriteLine($"  {l}"));
        }

        if (cib is not null)
        {
            Buoy.Shell.Status.ListenerSection.Print(output, cib);
        }

        Buoy.Shell.Status.ConflictSection.Print(output, directory is null ? daemon : null);
        PrintVerdict(output, overview);
        report.Warnings.AddRange(warnings);
        report.NotReady.AddRange(unready);
        report.Differences.AddRange(differing);
        bool isUnready = unready.Count > 0 && LocalFacts.ModelOf(cib!).Impairments.Any(static l => l.PreventsTakeover);
        bool balancerFailedToLoad = hasBalancer && balancer is null;
        bool resourcesFailedToLoad = directory is not null && cib is null;
        if (isUnready || balancerFailedToLoad || ring is null || resourcesFailedToLoad)
        {
            return 1;
        }

        return 0;
    }

    private static void PrintVerdict(TextWriter output, ClusterOverview? overview)
    {
        if (overview is not null && new Verdict(overview, []) is { State: not ServiceState.Ok } verdict)
        {
            output.WriteLine($"\nAt present, {verdict.Headline} (buoy status says what to do)");
            verdict.Problems.ToList().ForEach(p => output.WriteLine($"  {p.Sentence}"));
        }
    }

    private static void PrintActiveNodes(TextWriter output, IReadOnlyList<ActiveNode> nodes)
    {
        output.WriteLine("\nAll nodes are active, so a node's failure costs those times only for its own clients");
        foreach (string line in ActiveNodes.Lines(nodes))
        {
            output.WriteLine($"  {line}");
        }
    }

    private static BalancerConfig? LoadBalancerConfig(List<string> files, TextWriter error)
    {
        if (files.Find(static f => !Path.Exists(f)) is { } path)
        {
            error.WriteLine($"buoy check: {path}: no such file");
            return null;
        }

        var loaded = ConfigurationLoader.Load(files, LoadOptions.OfThisNode() with { RefusesDamagedPem = true });
        foreach (var d in loaded.Diagnostics.Where(d => d.Advisory || loaded.Config is null))
        {
            error.WriteLine(Shell.Terminal.TerminalSecrets.ForErrors(d.Format(Environment.ProcessId)));
        }

        return loaded.Config;
    }

    private static CorosyncConfig? LoadCorosyncConfig(string path, TextWriter error)
    {
        try
        {
            return CorosyncConfig.Load(path);
        }
        catch (Exception e) when (e is CorosyncConfigException or IOException or UnauthorizedAccessException)
        {
            error.WriteLine($"buoy check: {e.Message}");
            return null;
        }
    }

    private static CibDocument? LiveCib(TextWriter error)
    {
        using var client = ControlClient.TryConnect();
        if (client is null)
        {
            string? why = ControlClient.IsDenied() ? ControlClient.Absence()
                : "the cluster daemon does not run on this node. Start it, or use --files DIR with a cluster.crm";
            error.WriteLine($"buoy check: cannot check the resources: {why}");
            return null;
        }

        return CibDocument.Parse(client.Call(ControlCommand.CibQuery).Output);
    }

    /// <summary>
    /// Builds a CIB by running the file's crm commands on an empty temporary CIB. Returns null after an error.
    /// </summary>
    private static CibDocument? CibOf(string path, TextWriter error)
    {
        if (!Path.Exists(path))
        {
            error.WriteLine($"buoy check: {path}: no such file");
            return null;
        }

        string cib = Path.GetTempFileName();
        try
        {
            File.WriteAllText(cib, CibDocument.Empty().ToXml());
            using var crmOutput = new StringWriter();
            using var lines = new StringReader(CibFile.ReadText(path, InputFile.OpenRead));
            int status = Crm.Run(["configure"], lines, crmOutput, crmOutput,
                new ShellServices { CibFile = cib, IsTerminal = static () => false });
            if (status != 0)
            {
                error.WriteLine($"{path}:\n{crmOutput.ToString().TrimEnd()}");
                return null;
            }

            return CibDocument.Parse(CibFile.ReadText(cib, InputFile.OpenRead));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            error.WriteLine($"buoy check: {e.Message}");
            return null;
        }
        finally
        {
            File.Delete(cib);
        }
    }
}

/// <summary>The balancer's configuration, corosync.conf and the CIB. Each is null if it could not be read.</summary>
internal sealed record CheckedFiles(BalancerConfig? Balancer, CorosyncConfig? Ring, CibDocument? Cib)
{
    public CibResources? Resources { get; } = Cib is null ? null : new CibResources(Cib.Root);

    /// <summary>The ports that NAT rules forward. They are known only when the check runs on a node.</summary>
    public IReadOnlyList<PublishedPort> Published { get; init; } = [];
}
