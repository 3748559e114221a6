using System.Text;
using Buoy.Control;
using Buoy.Features.Alerts.Planning;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Features.Alerts;

/// <summary>Delivers a message.</summary>
/// <param name="directory">Where a program's input and output lie while it runs.</param>
public sealed class AlertCourier(string directory)
{
    private const string SearchPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    private const int MaxOutputBytes = 300;

    /// <summary>The limit of a request. A program gets twice as long.</summary>
    public int LimitSeconds { get; init; } = 10;

    /// <summary>Returns the path of this machine's sendmail, or null.</summary>
    public static string? FindSendmail() =>
        SearchPath.Split(':').Select(static path => $"{path}/sendmail").FirstOrDefault(File.Exists);

    /// <summary>
    /// Runs work on a thread of its own, because the pool's threads have the loop's priority. If no thread can be
    /// started, the task fails.
    /// </summary>
    internal static Task<T> OnOwnThread<T>(Func<T> work) => Threads.Run("alert", () =>
    {
        ProcessControl.MakeThreadOrdinary();
        return work();
    });

    /// <summary>It never throws, and never blocks the caller.</summary>
    public async Task<Receipt> Deliver(AlertDelivery delivery, string node)
    {
        // Nothing can interrupt the resolver, or a read from a disk that hangs.
        int seconds = 4 * LimitSeconds;
        try
        {
            return await OnOwnThread(() => Send(delivery, node)).WaitAsync(TimeSpan.FromSeconds(seconds));
        }
        catch (TimeoutException)
        {
            return Receipt.Failure($"no result within {seconds} s");
        }
        catch (ThreadShortageException e)
        {
            return Receipt.Failure(e.Message);
        }
        catch (Exception e)
        {
            return Receipt.Failure($"an error of the node ({e.GetType().Name})");
        }
    }

    private Receipt Send(AlertDelivery delivery, string node)
    {
        var text = new AlertText(delivery, node);
        string target = delivery.Recipient.Target;
        return delivery.Recipient.Kind switch
        {
            RecipientKind.Webhook =>
                WebhookClient.Call(new(target), WebhookRequest.Of(new(target), text), LimitSeconds),
            RecipientKind.Heartbeat => WebhookClient.Call(new(target), post: null, LimitSeconds),
            RecipientKind.Command => Run("the program", target, [], text.ToJson()),
            _ when FindSendmail() is { } sendmail => Run("sendmail", sendmail, ["-i", target], text.ToMail()),
            _ => Receipt.Failure("sendmail is not installed"),
        };
    }

    /// <summary>With a file in place of a pipe, neither we nor the program can block the other.</summary>
    private FileStream NamelessFile()
    {
        string path = Path.Combine(directory, $"alert-{Guid.NewGuid():N}");
        var file = new FileStream(path, new FileStreamOptions
        {
            Mode = FileMode.CreateNew, Access = FileAccess.ReadWrite, UnixCreateMode = AtomicFile.OwnerOnly,
        });
        File.Delete(path);
        return file;
    }

    private Receipt Run(string name, string program, string[] arguments, string text)
    {
        if (!File.Exists(program))
        {
            return Receipt.Failure($"{name} is not installed");
        }

        using var input = NamelessFile();
        using var output = NamelessFile();
        RandomAccess.Write(input.SafeFileHandle, Encoding.UTF8.GetBytes(text), 0);
        int outputFd = output.SafeFileHandle.DangerousGetHandle().ToInt32();
        try
        {
            using var process = SpawnedProcess.Start(program, arguments,
                [$"PATH={SearchPath}", "HOME=/root", "LANG=C.UTF-8"], outputFd, outputFd,
                stdin: input.SafeFileHandle.DangerousGetHandle().ToInt32());
            var receipt = Await(name, process);
            return receipt with { Words = EndOf(output.SafeFileHandle) };
        }
        catch (LinuxException)
        {
            return Receipt.Failure($"{name} cannot be started");
        }
    }

    private static string EndOf(SafeFileHandle file)
    {
        byte[] end = new byte[MaxOutputBytes];
        long offset = Math.Max(0, RandomAccess.GetLength(file) - end.Length);
        return Encoding.UTF8.GetString(end, 0, RandomAccess.Read(file, end, offset));
    }

    private Receipt Await(string name, PidFd process)
    {
        int seconds = 2 * LimitSeconds;
        if (!process.WaitForEnd(seconds * 1000))
        {
            _ = process.SignalGroup(ProcessControl.SigKill);
            _ = process.WaitForEnd(LimitSeconds * 1000);
            _ = process.TryReap();
            return Receipt.Failure($"{name} did not end within {seconds} s");
        }

        // A mail server may accept a mail and bounce it later, so an exit status is no evidence of a delivery.
        return process.TryReap() switch
        {
            { Signalled: false, Code: 0 } => new(false, $"handed to {name}"),
            { Signalled: false, Code: var code } => Receipt.Failure($"{name} exited with {code}"),
            _ => Receipt.Failure($"{name} was killed"),
        };
    }
}
