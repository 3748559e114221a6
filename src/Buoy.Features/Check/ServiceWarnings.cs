using Buoy.Service;
using Buoy.Service.Guessing;

namespace Buoy.Features.Check;

/// <summary>
/// Warns of checks that are not marked as the check of the operator's service, and so protect it less well.
/// </summary>
internal static class ServiceWarnings
{
    public static IEnumerable<ConfigWarning> Of(CheckedFiles f)
    {
        if (f.Cib is null)
        {
            return [];
        }

        return from service in UnclassifiedChecks.Undecided(f.Cib.Root, f.Resources!)
            where !UnclassifiedChecks.MayHaveData(service.Address)
                && CheckKinds.Declared(f.Resources!, service.Check) is null or CheckKind.Service
            group service.Address.Id by service.Check.Id into addresses
            let set = $"crm resource meta {addresses.Key} set {ServiceChecks.MetaAttribute}"
            select new ConfigWarning(addresses.Key,
                "it is not marked as the check of the service, so only its location rule decides: a dead service can "
                + "keep the floating IP, or a check that fails on all nodes can stop it",
                $"'{set} {string.Join(',', addresses)}' if it checks a service without data; "
                + $"'{set} {ServiceChecks.None}' if it is only a preference");
    }
}
