using System.CommandLine;
using System.Xml.Linq;
using Buoy.Control;
using Buoy.Features.Apply.Trials;
using Buoy.Features.Floor;
using Buoy.Linux;
using Buoy.Scheduler.Explaining;
using Buoy.Service.Placing;
using Buoy.Shell;
using Buoy.Shell.Cluster;
using Buoy.Shell.Language;

namespace Buoy.Features.Status;

/// <summary>The command lines of views that the shell and the scheduler provide.</summary>
internal static class ViewCommands
{
    public static Command Top()
    {
        var once = new Option<bool>("--once") { Description = "print one screen and exit" };
        var root = new Command("top", "Shows the status, requests and errors a second, nodes, floating IPs, resources, "
            + "servers and failures, each second. q quits.") { once };
        root.SetAction(p =>
            new Shell.Top.ClusterTop(new ShellServices()).Run(p.GetValue(once), Console.Out, Console.Error));
        return root;
    }

    public static Command History()
    {
        var view = new Argument<string[]>("view") { Description = "latest: only the newest one; info: a summary" };
        view.CompletionSources.Add("latest", "info");
        var json = DailyTask.Json();
        var root = new Command(
            "history", "Lists failovers and planned moves, with their cause and the time of each step.") { view, json };
        root.SetAction(p => PrintHistory(p.GetValue(view) ?? [], p.GetValue(json)));
        return root;
    }

    private static int PrintHistory(string[] view, bool isJson)
    {
        // The shell would report a missing daemon as crmsh does, as a failure of cibadmin.
        bool needsDaemon = isJson || view is [] or ["latest" or "info", ..];
        using var daemon = ControlClient.TryConnect();
        if (needsDaemon && daemon is null)
        {
            Console.Error.WriteLine($"buoy history: {ControlClient.Absence() ?? "not connected to the cluster"}");
            return 1;
        }

        if (isJson)
        {
            return DailyTask.Run("history", task => Console.WriteLine(System.Text.Json.JsonSerializer.Serialize(
                [.. Shell.Cluster.LocalFacts.Ask(task.Daemon).Failovers.Take(view is ["latest"] ? ^1.. : ..)],
                CommandJson.Default.ListFailoverRecord)));
        }

        return Crm.Run(["history", .. view], Console.In, Console.Out, Console.Error);
    }

    public static Command Explain()
    {
        var resource = new Argument<string>("resource") { Description = "its id, or a URL", HelpName = "resource" };
        resource.CompletionSources.Add(static _ =>
            DailyTask.Offer(
                static task => task.ReadOverview().Model.Resources.Primitives.Select(static r => r.Id)));
        var node = new Option<string>("--node", "-n") { Description = "explain only this node", HelpName = "NODE" };
        var json = new Option<bool>("--json") { Description = "print the explanation as JSON" };
        var file = new Option<string>("--xml-file", "-x")
        {
            Description = "read a saved CIB instead of the live cluster's", HelpName = "FILE",
        };
        var root = new Command("explain", "Explains why a resource runs where it does, and what would move or block "
            + "it. With a URL, it shows what this node's haproxy.cfg does with that request. No server gets it.")
        {
            resource, node, json, file,
        };
        var url = new ExplainUrlCommand();
        Array.ForEach(url.Options, root.Add);
        root.Validators.Add(result =>
        {
            bool isUrl = result.GetResult(resource)?.Tokens is [var word] && ExplainUrlCommand.IsUrl(word.Value);
            Option[] foreign = isUrl ? [node, file] : url.Options;
            if (Array.Find(foreign, option => result.GetResult(option) is { Implicit: false }) is { } wrong)
            {
                result.AddError($"{wrong.Name} needs {(isUrl ? "a resource" : "a URL, such as https://HOST/PATH")}");
            }
        });
        root.SetAction(p =>
        {
            if (ExplainUrlCommand.IsUrl(p.GetValue(resource)!))
            {
                return url.Run(p.GetValue(resource)!, p, p.GetValue(json));
            }

            ToolSet.CollectLate();
            var request =
                new ExplainRequest(p.GetValue(resource)!, p.GetValue(node), p.GetValue(file), p.GetValue(json));
            string text = "";
            IReadOnlyList<Explanation>? Of(XElement cib, string id)
            {
                using var daemon = new ControlConnection(null, TimeSpan.FromSeconds(5));
                bool isLive = request.File is null && new ShellServices().CibFile is null;
                var facts = PlacementFacts.Of(
                    cib, DateTimeOffset.UtcNow, PosixRegex.Match, isLive ? daemon.Membership() : null);
                return new PlacementExplainer(facts, PosixRegex.Match).Of(id);
            }

            int status = ExplainCommand.Run(request, Of, ToolSet.OpenCib, t => text += t, NameSuggestions.DidYouMean);
            (status == 0 ? Console.Out : Console.Error).Write(text);
            return status;
        });
        return root;
    }
}
