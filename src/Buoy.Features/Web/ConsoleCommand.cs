using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using Buoy.Control;

namespace Buoy.Features.Web;

/// <summary>
/// <c>buoy console</c>. Like <c>buoy metrics</c> it is a separate process, so that no browser can delay the daemon, and
/// it can report that the daemon is down.
/// </summary>
internal static class ConsoleCommand
{
    private const string PasswordVariable = "BUOY_CONSOLE_PASSWORD";

    public static Command Create()
    {
        var listen = new Option<string>("--listen")
        {
            Description = "an address of loopback", HelpName = "ADDRESS:PORT",
            DefaultValueFactory = static _ => "127.0.0.1:9665",
        };
        var actions = new Option<bool>("--allow-actions")
        {
            Description = "offer buttons for nodes, resources and servers; needs a password",
        };
        var root = new Command("console", "Serves the cluster's state as a web page, read-only by default. With "
            + $"{PasswordVariable} in the environment it asks for that password, with any user name.")
        {
            listen, actions,
        };
        root.SetAction(p => Run(p.GetValue(listen)!, p.GetValue(actions)));
        return root;
    }

    private static int Run(string listen, bool actions)
    {
        if (!IPEndPoint.TryParse(listen, out var at) || at.Port == 0)
        {
            return Fail($"--listen is '{listen}', expected an address and a port: 127.0.0.1:9665 or [::1]:9665");
        }

        if (!IPAddress.IsLoopback(at.Address))
        {
            return Fail($"--listen is '{listen}', expected loopback, as in 127.0.0.1:9665: the console has no TLS. "
                + "Remove LISTEN from /etc/default/buoy-console, and use ssh or the site's frontend (docs/console.md)");
        }

        string? password = Environment.GetEnvironmentVariable(PasswordVariable) is { Length: > 0 } p ? p : null;
        if (password is null && actions)
        {
            return Fail($"--allow-actions needs a password: set {PasswordVariable} (for the service, in "
                + "/etc/default/buoy-console)");
        }

        try
        {
            using var server = new WebServer(at);
            Console.WriteLine($"The console is at http://{at}/ ({(actions ? "with actions" : "read-only")}).");
            server.Run(new ConsoleSite(password, actions).Respond);
            return 0;
        }
        catch (SocketException e)
        {
            return Fail($"cannot listen on {at}: {e.Message}", ControlStatus.Error);
        }
    }

    private static int Fail(string why, int status = ControlStatus.Usage)
    {
        Console.Error.WriteLine($"buoy console: {why}");
        return status;
    }
}
