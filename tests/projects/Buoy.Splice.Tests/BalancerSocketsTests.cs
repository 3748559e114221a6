using Buoy.Linux.Sockets;

namespace Buoy.Splice.Tests;

public sealed class BalancerSocketsTests
{
    [Fact]
    public async Task Listen_WhileTheDaemonLooksForBalancers_KeepsItsSocket()
    {
        const int Starts = 5000;
        string folder = Directory.CreateTempSubdirectory("buoy-").FullName;
        using var done = new CancellationTokenSource();
        var looking = Task.Factory.StartNew(() =>
        {
            while (!done.IsCancellationRequested)
            {
                BalancerSockets.Connect(folder, static _ => false).ForEach(static b => ControlSocket.Close(b.Fd));
            }
        }, TestContext.Current.CancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        try
        {
            for (int i = 0; i < Starts; i++)
            {
                int listener = Assert.NotNull(BalancerSockets.Listen(folder));
                File.Delete(Assert.Single(Directory.GetFiles(folder)));
                ControlSocket.Close(listener);
            }
        }
        finally
        {
            await done.CancelAsync();
            await looking;
            Directory.Delete(folder, recursive: true);
        }
    }
}
