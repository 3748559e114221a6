using Buoy.Features.Floor;
using Buoy.Features.Setup;
using Buoy.Features.Witness;
using Buoy.Shell;
using Buoy.Shell.Tools;

namespace Buoy.Composition;

/// <summary>crm and the tools of Pacemaker and Corosync, with the services that they get from the features.</summary>
internal static class AllTools
{
    public static IReadOnlyDictionary<string, ToolMain> ByName() => ToolTable.Create(new ShellServices
    {
        Simulate = ToolSet.Simulate, CheckCorosyncConf = ToolSet.CheckCorosyncConf, SetUp = SetUp,
        EnrolAtWitness = WitnessEnrolment.Ask, ReserveLease = LeaseEnrolment.Reserve,
    });

    /// <summary>Serves <c>crm cluster init</c> and <c>crm cluster join</c>.</summary>
    private static int SetUp(string word, string[] arguments) =>
        CommandRunner.Run(word == "init" ? InitCommand.Create() : JoinCommand.Create(), arguments);
}
