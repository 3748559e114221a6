using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using Buoy.Cib;
using Buoy.Features.Daily;
using Buoy.Features.Setup;
using Buoy.Features.Sites.Editing;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Sites;

/// <summary><c>buoy server add</c>, <c>remove</c> and <c>share</c>, which edit haproxy.cfg.</summary>
internal static class ServerEditCommands
{
    private const string ShareText = "its part of the backend's clients, such as 5%, or 'even'";

    public static Command[] All() => [AddCommand(), RemoveCommand(), ShareCommand()];

    private static Command AddCommand()
    {
        var backend = new Argument<string>("backend") { Description = "its backend", HelpName = "backend" };
        backend.CompletionSources.Add(static _ => ServerCommand.OfferBackends());
        var address = new Argument<string>("address") { Description = "IP:PORT or [IPV6]:PORT" };
        var share = new Option<string?>("--share") { Description = ShareText, HelpName = "PERCENT" };
        var command = Describe("add", "Adds a server's line to haproxy.cfg, with the options of the backend's other "
            + "servers, and commits it.", "server add web 10.0.0.7:80 --share 5%");
        command.Add(backend);
        command.Add(address);
        command.Add(share);
        return new EditOptions("also if the server does not respond, another site guards it, or the commit does harm")
            .Complete(command, "server add", (edit, p) => Add(edit, p.GetValue(backend)!,
                WebSite.ParseServer(p.GetValue(address)!, "the server"),
                p.GetValue(share) is { } typed ? ServerShare.Parse(typed) : null));
    }

    private static Command RemoveCommand()
    {
        var server = ServerArgument();
        var timeout = new Option<ushort>("--timeout")
        {
            Description = "time limit for its connections to end", HelpName = "SECONDS", DefaultValueFactory = _ => 600,
        };
        var command = Describe("remove", "Drains a server, removes its line from haproxy.cfg, and commits that.",
            "server remove web/web3");
        command.Add(server);
        command.Add(timeout);
        return new EditOptions("also the last server, and without waiting for its connections").Complete(
            command, "server remove", (edit, p) => Remove(edit, p.GetValue(server)!, p.GetValue(timeout)));
    }

    private static Command ShareCommand()
    {
        var server = ServerArgument();
        var share = new Argument<string>("share") { Description = ShareText };
        var command = Describe("share", "Sets the weights in haproxy.cfg that give a server this part of the clients, "
            + "and commits them. The other servers keep their proportions.", "server share web/web3 20%");
        command.Add(server);
        command.Add(share);
        return new EditOptions("also if the commit does harm").Complete(command, "server share", (edit, p) =>
        {
            var (backend, name) = Split(p.GetValue(server)!);
            var edits = new ServerEdits(edit.Draft, backend);
            edits.Share(name, ServerShare.Parse(p.GetValue(share)!));
            Commit(edit, edits, $"{backend}/{name}");
        });
    }

    private static Argument<string> ServerArgument()
    {
        var server = new Argument<string>("server") { Description = "BACKEND/SERVER", HelpName = "server" };
        server.CompletionSources.Add(static _ => ServerCommand.OfferServers());
        return server;
    }

    private static (string Backend, string Server) Split(string typed) =>
        typed.Split('/') is [[_, ..] backend, [_, ..] server]
            ? (backend, server)
            : throw Refusal($"the server is '{typed}', expected BACKEND/SERVER, as buoy server list shows it");

    private static void Add(EditTask edit, string backend, IPEndPoint address, ServerShare? share)
    {
        var edits = new ServerEdits(edit.Draft, backend);
        if (edits.NameOf(address) is { } known)
        {
            Console.WriteLine($"{backend}/{known} has that address already");
            if (share is not null)
            {
                edits.Share(known, share);
            }

            Commit(edit, edits, $"{backend}/{known}");
            return;
        }

        if (!edit.IsForced)
        {
            edits.RequireNoWayAround(address);
        }

        string name = edits.Add(address, share);
        if (!edit.IsForced && !edits.IsUdp && Unreachable(address) is { } why)
        {
            throw Refusal($"{address} {why}, and a new server gets clients until its first check. Start it first, or "
                + "give --force. Nothing was changed");
        }

        Commit(edit, edits, $"{backend}/{name}");
    }

    private static string? Unreachable(IPEndPoint address)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(WebSite.CheckSeconds));
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.ConnectAsync(address, limit.Token).AsTask().GetAwaiter().GetResult();
            return null;
        }
        catch (OperationCanceledException)
        {
            return $"accepts no connection within {WebSite.CheckSeconds} s";
        }
        catch (SocketException e)
        {
            return $"accepts no connection ({e.Message})";
        }
    }

    private static void Commit(EditTask edit, ServerEdits edits, string server)
    {
        var servers = new ServerControl(edit.Task);
        if (edits.Changed().Intersect(servers.Held().Keys).FirstOrDefault() is { } held)
        {
            throw Refusal($"{held} is taken out, and the new weight in its line would bring it back. Make it ready or "
                + "remove it first. Nothing was changed");
        }

        if (edit.Draft.Edits().Count == 0)
        {
            Console.WriteLine("haproxy.cfg has that already, so nothing was changed");
        }
        else if (edit.Prepare())
        {
            edit.Commit([]);
        }

        if (!edit.IsDryRun)
        {
            PrintShare(servers.List(), server);
            edit.Task.Finish(settles: false);
        }
    }

    private static void PrintShare(List<ListedServer> all, string name)
    {
        if (all.Find(s => s.Name == name) is not { } server)
        {
            return;
        }

        if (!server.TakesClients || server.IsBackup)
        {
            Console.WriteLine($"{name} is {server.State} with the weight {server.Weight}, and gets no new clients now");
            return;
        }

        int total = all.Where(s => s.Backend == server.Backend && s is { TakesClients: true, IsBackup: false })
            .Sum(static s => s.Weight ?? 1);
        Console.WriteLine($"{name} is {server.State}, and gets {100.0 * server.Weight / total:0.#} % of the new "
            + "clients; buoy server list shows how they fare");
    }

    private static void Remove(EditTask edit, string server, int seconds)
    {
        var (backend, name) = Split(server);
        var edits = new ServerEdits(edit.Draft, backend);
        if (!edits.Has(name))
        {
            Console.WriteLine($"{backend} has no server {name}, so nothing was changed");
            return;
        }

        edits.Remove(name);
        var servers = new ServerControl(edit.Task);
        var alone = servers.List().FindAll(s => s.Backend == backend);
        if (!edit.IsForced && Deploy.DeployPlan.BackendThatNeeds(server, alone) is not null)
        {
            throw Refusal($"the backend {backend} would have no server for new clients. If you want that: --force");
        }

        if (!edit.Prepare())
        {
            return;
        }

        var spare = new Deploy.SpareServers(servers, server, alone);
        try
        {
            Console.WriteLine($"{server}: draining");
            if (edit.IsForced)
            {
                // A drain would end the maintenance, and bring back the clients that stick to the server.
                string state = alone.Exists(s => s.Name == server && s.State == "MAINT") ? "maint" : "drain";
                servers.Set(new([server], state, IsExact: true, IsForced: true));
            }
            else
            {
                new ServerDrain(servers, server, isExact: true, seconds) { Guard = spare.Require }.Run();
            }

            edit.Commit([]);
        }
        catch (CibException e) when (edit.Task.HasBegun && !spare.HasBroughtBack)
        {
            throw new CibException(e.Status, $"{e.Message}\n{server} stays out. Repeat this command, with --force to "
                + $"wait for nothing, or bring it back: buoy server ready {server}");
        }

        Console.WriteLine($"{server} is removed");
        edit.Task.Finish(settles: false);
    }
}
