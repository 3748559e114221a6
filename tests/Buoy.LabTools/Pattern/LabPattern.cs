using System.Globalization;
using System.Net;
using Buoy.Linux;

namespace Buoy.Lab.Pattern;

/// <summary>
/// A service and its clients that notice everything: <c>buoy-lab pattern serve ADDRESS:PORT</c>
/// (<see cref="PatternServer"/>), <c>buoy-lab pattern watch ADDRESS:PORT EVERY-MS STREAMS IDLE [SLOW BUSY
/// [UPLOADS]]</c> (<see cref="PatternClient"/>).
/// </summary>
/// <remarks>
/// Both are one thread that goes before ordinary ones, where that is granted: they stand for other machines, which do
/// not wait for this one's processors.
/// </remarks>
internal static class LabPattern
{
    /// <summary>Below what the kernel does for itself, above every program.</summary>
    private const int Priority = 10;

    private const int MostOpen = 65_536;

    public static int Run(string[] args)
    {
        // Thousands of idle connections are asked in bursts, which must not keep the nodes from running.
        if (args is not ["watch", _, _, "0", not "0", "0", "0", ..])
        {
            _ = RealTime.GoFirst(Priority);
        }

        ProcessControl.SetOpenFiles(Math.Min(MostOpen, ProcessControl.OpenFilesHardLimit()));
        var c = CultureInfo.InvariantCulture;
        switch (args)
        {
            case ["serve", var at]:
                using (var server = new PatternServer(IPEndPoint.Parse(at)))
                {
                    Console.WriteLine("ready");
                    server.Run();
                    return 0;
                }

            case ["watch", var at, var every, .. { Length: 2 or 4 or 5 } counts]:
                int[] n = [.. counts.Select(w => int.Parse(w, c)), 0, 0, 0];
                using (var client = new PatternClient(IPEndPoint.Parse(at), int.Parse(every, c)))
                {
                    client.Run(new(Streams: n[0], Idle: n[1], Slow: n[2], Busy: n[3], Uploads: n[4]));
                    return 0;
                }

            default:
                Console.Error.WriteLine("buoy-lab pattern: expected serve ADDRESS:PORT, "
                    + "or watch ADDRESS:PORT MS STREAMS IDLE [SLOW BUSY [UPLOADS]]");
                return 64;
        }
    }
}
